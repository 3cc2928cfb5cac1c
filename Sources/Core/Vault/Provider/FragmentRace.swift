/// A state machine for hedged fragment reads, which replaces those that fail or are slow.
///
/// Pure: the caller sends the requests and reports results and timeouts.
struct FragmentRace {
    private let needed: Int
    /// Not yet requested, in order of preference.
    private var rest: ArraySlice<Int>
    /// Requests in flight.
    private(set) var open: Set<Int> = []
    /// The open requests that have been hedged.
    private(set) var slow: Set<Int> = []
    /// Verified fragments by index.
    private(set) var good: [Int: ArraySlice<UInt8>] = [:]
    /// The reason for each unusable fragment.
    private(set) var failures: [Int: String]

    /// `order`: candidate indices, best first. `failures`: why the others are excluded.
    init(needed: Int, order: [Int], failures: [Int: String] = [:]) {
        self.needed = needed
        rest = order[...]
        self.failures = failures
    }

    /// Enough are here, or no more can come.
    var isOver: Bool { good.count >= needed || open.isEmpty }

    /// The first to ask for: as many as are needed.
    mutating func start() -> [Int] { ask(needed) }

    /// A good fragment came.
    mutating func add(_ index: Int, _ bytes: ArraySlice<UInt8>) {
        close(index)
        good[index] = bytes
    }

    /// A fragment will not come. Returns those to ask for in its place.
    mutating func fail(_ index: Int, _ reason: String) -> [Int] {
        close(index)
        failures[index] = reason
        // Slow requests no longer count towards the number needed.
        return ask(needed - good.count - open.subtracting(slow).count)
    }

    /// Marks open requests as slow. Returns all remaining fragments, since some may be slow too.
    mutating func hedge() -> [Int] {
        slow = open
        return ask(rest.count)
    }

    /// Fails all open requests with a timeout.
    mutating func end() {
        for index in open { failures[index] = "the request timed out" }
        open = []
    }

    private mutating func close(_ index: Int) {
        open.remove(index)
        slow.remove(index)
    }

    private mutating func ask(_ count: Int) -> [Int] {
        let next = Array(rest.prefix(max(0, count)))
        rest = rest.dropFirst(next.count)
        open.formUnion(next)
        return next
    }
}
