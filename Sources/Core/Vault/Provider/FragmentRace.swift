/// Which fragments of a pack are asked for, and which stand in for those that fail or take long.
///
/// Pure: whoever runs it does the asking, and tells what comes and when it has taken long.
struct FragmentRace {
    private let needed: Int
    /// Not asked for yet, the next one first.
    private var rest: ArraySlice<Int>
    /// Asked for, without an answer.
    private(set) var open: Set<Int> = []
    /// Of these, the ones that others were asked for beside.
    private(set) var slow: Set<Int> = []
    /// Verified fragments by index.
    private(set) var good: [Int: ArraySlice<UInt8>] = [:]
    /// Why others are of no use.
    private(set) var failures: [Int: String]

    /// `order`: those that may be asked for, the best first. `failures`: why others are not.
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
        // Nobody counts on those that take long any more.
        return ask(needed - good.count - open.subtracting(slow).count)
    }

    /// It has taken long. Returns all others to ask for: some of them may be as slow.
    mutating func hedge() -> [Int] {
        slow = open
        return ask(rest.count)
    }

    /// Nothing more is waited for.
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
