import Backup
import CairnKit

/// Patients in groups, by the first 13 bits of their pseudonyms, which are drawn at random: of two
/// million some 250 are in each.
enum PatientGroup {
    private static let bits = 13
    static let all = Array(0..<UInt32(1) << bits)

    /// The group of a patient.
    static func number(of subject: Identifier) -> UInt32 {
        let start = subject.bytes.prefix(2).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        return start >> (16 - bits)
    }

    /// The next of some groups, with everybody in them.
    ///
    /// - Parameters:
    ///   - first: where they begin; behind the last group comes the first.
    ///   - count: so many patients are looked at, and more only where one group has more.
    /// - Returns: also where to go on.
    static func next(
        of groups: Set<UInt32>, from first: UInt32, count: Int, in index: RecordIndex
    ) throws -> (groups: Set<UInt32>, patients: Set<Identifier>, end: UInt32) {
        guard let start = groups.filter({ $0 >= first }).min() ?? groups.min() else {
            return ([], [], first)
        }
        var count = count
        while true {
            let found = try index.ask { try $0.subjects(after: last(before: start), limit: count) }
            var end = UInt32(all.count)
            // Of the last one's group there may be more.
            if found.count == count, let last = found.last { end = number(of: last) }
            if end > start {
                let whole = groups.filter { $0 >= start && $0 < end }
                return (whole, Set(found.filter { whole.contains(number(of: $0)) }), end)
            }
            count *= 2
        }
    }

    /// Nobody's pseudonym is between this one and a group; `nil` for the first.
    private static func last(before group: UInt32) -> Identifier? {
        guard group > 0 else { return nil }
        let start = (group << (16 - bits)) - 1
        return Identifier(
            [UInt8(start >> 8), UInt8(start & 0xFF)]
                + Array(repeating: UInt8.max, count: Identifier.size - 2))
    }
}

extension WireSetsState {
    /// Takes over whom a plan names, and notes who lacks all sets.
    ///
    /// - Parameter height: what is written after this block is a change.
    mutating func follow(_ plan: WireEscrowPlan, through height: UInt64) {
        for url in plan.holders where !holders.contains(where: { $0.url == url }) {
            var holder = WireSetHolder()
            holder.url = url
            holders.append(holder)
        }
        // One that goes may never hear of it. Its parts are to fit no others, so that these get new
        // ones, once.
        let isLeft = holders.contains { holder in
            !plan.holders.contains(holder.url) && holder.lacks.count < PatientGroup.all.count
        }
        for index in holders.indices {
            let holder = holders[index]
            let isNew = holder.height == 0
            // Who has nothing yet misses no change, however long it was away.
            if isNew || holder.lacks.count == PatientGroup.all.count {
                holders[index].height = height
            }
            // Parts for another threshold do not fit. Who goes may have destroyed all though its
            // answer got lost, and is perhaps named again.
            let isGoing = !plan.holders.contains(holder.url)
            if isNew || isGoing || isLeft || threshold != plan.threshold {
                holders[index].lacks = PatientGroup.all
            }
        }
        threshold = plan.threshold
    }
}
