//! The ledger's interface.
#![allow(dead_code)]

mod host {
    #[link(wasm_import_module = "cairn")]
    extern "C" {
        pub fn input(to: *mut u8, capacity: usize) -> isize;
        pub fn output(data: *const u8, size: usize);
        pub fn get(key: *const u8, key_size: usize, to: *mut u8, capacity: usize) -> isize;
        pub fn set(key: *const u8, key_size: usize, data: *const u8, size: usize);
        pub fn caller(to: *mut super::Caller);
        pub fn has_role(role: *const u8, size: usize) -> i32;
        pub fn time() -> i64;
        pub fn event(name: *const u8, name_size: usize, data: *const u8, size: usize);
        pub fn refuse(reason: *const u8, size: usize) -> !;
    }
}

#[derive(Default)]
#[repr(C)]
pub struct Caller {
    pub member: [u8; 16],
    pub person: [u8; 16],
}

fn read(copy: impl Fn(*mut u8, usize) -> isize) -> Option<Vec<u8>> {
    let mut bytes = vec![0; copy(std::ptr::null_mut(), 0).try_into().ok()?];
    copy(bytes.as_mut_ptr(), bytes.len());
    Some(bytes)
}

pub fn input() -> Vec<u8> {
    read(|to, capacity| unsafe { host::input(to, capacity) }).unwrap_or_default()
}

pub fn output(data: &[u8]) {
    unsafe { host::output(data.as_ptr(), data.len()) }
}

pub fn get(key: &[u8]) -> Option<Vec<u8>> {
    read(|to, capacity| unsafe { host::get(key.as_ptr(), key.len(), to, capacity) })
}

/// An empty value deletes the entry.
pub fn set(key: &[u8], value: &[u8]) {
    unsafe { host::set(key.as_ptr(), key.len(), value.as_ptr(), value.len()) }
}

pub fn caller() -> Caller {
    let mut caller = Caller::default();
    unsafe { host::caller(&mut caller) };
    caller
}

pub fn has_role(role: &str) -> bool {
    unsafe { host::has_role(role.as_ptr(), role.len()) != 0 }
}

/// The block's time, in milliseconds since 1970.
pub fn time_ms() -> i64 {
    unsafe { host::time() }
}

pub fn event(name: &str, data: &[u8]) {
    unsafe { host::event(name.as_ptr(), name.len(), data.as_ptr(), data.len()) }
}

/// Ends the call, and undoes its writes and events.
pub fn refuse(reason: &str) -> ! {
    unsafe { host::refuse(reason.as_ptr(), reason.len()) }
}
