// `git archive` replaces the placeholder, and so does tools/lib/build.sh in its copy of the sources.
#define MARTLET_COMMIT "$Format:%H$"
