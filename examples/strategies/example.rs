//! A scheduling strategy: the more CPU a pod would leave free on a node, the better.
//!
//! martlet_scheduler.h explains the interface, whose structs are repeated here as far as this strategy reads them.
//! `make` builds it, `make test` tries it.
#![allow(non_upper_case_globals)]

use std::ffi::{c_char, c_void};
use std::slice::from_raw_parts;
use std::slice::from_raw_parts_mut;

const OK: i32 = 0;
const SCORE_MAX: i64 = 1_000_000;

/// The beginning of `struct martlet_nodes`.
#[repr(C)]
pub struct Nodes {
    size: u32,
    node_count: u32,
    node_stride: u32,
    resource_count: u32,
    resource_names: *const *const c_char,
    allocatable: *const i64,
    requested: *const i64,
}

/// The beginning of `struct martlet_pod`.
#[repr(C)]
pub struct Pod {
    size: u32,
    priority: i32,
    requests: *const i64,
    scoring_requests: *const i64,
    feasible: *const u8,
}

type Create = unsafe extern "C" fn(*const c_char, u64, *mut *mut c_void, *mut c_char, u64) -> i32;
type Score = unsafe extern "C" fn(*mut c_void, *const Nodes, *const Pod, *mut i32) -> i32;

/// The beginning of `struct martlet_scheduler_plugin`. Functions that this strategy lacks are None.
#[repr(C)]
pub struct Plugin {
    size: u32,
    magic: u32,
    abi_major: u16,
    abi_minor: u16,
    reserved: u32,
    capabilities: u64,
    id: *const c_char,
    version: *const c_char,
    header_sha256: *const c_char,
    create: Option<Create>,
    destroy: Option<unsafe extern "C" fn()>,
    self_test: Option<unsafe extern "C" fn()>,
    score: Option<Score>,
    rescore: Option<unsafe extern "C" fn()>,
    filter: Option<unsafe extern "C" fn()>,
    order: Option<unsafe extern "C" fn()>,
    explain: Option<unsafe extern "C" fn()>,
    get_extension: Option<unsafe extern "C" fn()>,
}

// The constant is never written to.
unsafe impl Sync for Plugin {}

unsafe extern "C" fn create(
    _config: *const c_char, _count: u64, _instance: *mut *mut c_void, _error: *mut c_char, _capacity: u64,
) -> i32 {
    OK
}

unsafe extern "C" fn score(_instance: *mut c_void, nodes: *const Nodes, pod: *const Pod, scores: *mut i32) -> i32 {
    // The host promises arrays of node_count elements. Row 0 is CPU, in thousandths of a core.
    let (nodes, pod) = unsafe { (&*nodes, &*pod) };
    let count = nodes.node_count as usize;
    let (allocatable, requested, scores) = unsafe {
        (from_raw_parts(nodes.allocatable, count), from_raw_parts(nodes.requested, count), from_raw_parts_mut(scores, count))
    };
    let own = unsafe { *pod.requests };
    for node in 0..count {
        scores[node] = (allocatable[node] - requested[node] - own).clamp(0, SCORE_MAX) as i32;
    }
    OK
}

#[no_mangle]
pub static martlet_scheduler_plugin: Plugin = Plugin {
    size: std::mem::size_of::<Plugin>() as u32,
    magic: 0x4843_534D,
    abi_major: 1,
    abi_minor: 4,
    reserved: 0,
    capabilities: 0,
    id: c"example".as_ptr(),
    version: c"0.1.0".as_ptr(),
    header_sha256: std::ptr::null(),
    create: Some(create),
    destroy: None,
    self_test: None,
    score: Some(score),
    rescore: None,
    filter: None,
    order: None,
    explain: None,
    get_extension: None,
};
