/// The first number in `low..<high` that `isPast` holds for, or else `high`, by binary search.
/// `isPast` must also hold for every larger number.
package func bisect<Number: BinaryInteger>(
    from low: Number, below high: Number, _ isPast: (Number) throws -> Bool
) rethrows -> Number {
    var low = low
    var high = high
    while low < high {
        let middle = low + (high - low) / 2
        if try isPast(middle) { high = middle } else { low = middle + 1 }
    }
    return low
}
