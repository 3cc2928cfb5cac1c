//! A counter for each member. Every exported function is a method.
mod cairn;

fn number(digits: &[u8]) -> u64 {
    let value = std::str::from_utf8(digits).ok().and_then(|text| text.parse().ok());
    value.unwrap_or_else(|| cairn::refuse("not-a-number"))
}

/// Adds the input to the counter of the caller's member.
#[no_mangle]
pub extern "C" fn add() {
    let (member, input) = (cairn::caller().member, cairn::input());
    let before = cairn::get(&member).map_or(0, |digits| number(&digits));
    let sum = before.saturating_add(number(&input));
    if sum > 1_000_000 {
        cairn::refuse("too-large");
    }
    cairn::set(&member, sum.to_string().as_bytes());
    cairn::event("added", &input);
    cairn::output(sum.to_string().as_bytes());
}

#[no_mangle]
pub extern "C" fn total() {
    cairn::output(cairn::get(&cairn::caller().member).as_deref().unwrap_or(b"0"));
}
