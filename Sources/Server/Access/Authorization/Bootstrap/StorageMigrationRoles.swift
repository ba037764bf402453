extension BootstrapPolicy {
    /// What the controller of StorageVersionMigrations may do, if these are served.
    static let storageMigrationRoles = """
        controller storage-version-migrator-controller
          create,list,patch *: *
          get apiextensions.k8s.io: customresourcedefinitions
          patch apiextensions.k8s.io: customresourcedefinitions/status
          update storagemigration.k8s.io: storageversionmigrations/status
        """
}
