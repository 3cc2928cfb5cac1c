import Testing

@Suite("The check of clients' histories")
struct WriteHistoryTests {
    private typealias Damage = (
        name: String, kinds: [WriteHistory.Anomaly.Kind], apply: (inout WriteHistory) -> Void
    )

    /// A create, an update of it, a concurrent create that is ordered first, and a refused update.
    private static var sound: WriteHistory {
        var history = WriteHistory(chains: [["g", "a", "b", "c"], ["g", "a", "b"]])
        for (value, resource, number, began, ended, height) in [
            ("one", "x", 1, 1, 2, 1), ("two", "x", 2, 3, 5, 3), ("three", "y", 1, 4, 6, 2),
        ] {
            let version = WriteHistory.Version(resource: resource, number: number)
            history.writes.append(
                .init(
                    value: value, previous: number - 1, began: began, ended: ended,
                    acknowledged: version,
                    position: .init(height: height, index: 0, blockHash: history.chains[0][height]))
            )
            history.stored.append(.init(version: version, value: value))
        }
        history.writes.append(.init(value: "refused", previous: 1, began: 7, ended: 8))
        return history
    }

    @Test func eachKindOfDamageIsFound() {
        let other = WriteHistory.Version(resource: "z", number: 1)
        let damages: [Damage] = [
            ("none", [], { _ in }),
            ("a version is missing", [.lost], { $0.stored.removeLast() }),
            ("it is stored elsewhere", [.lost], { $0.stored[2].version = other }),
            ("it was overwritten", [.lost, .unacknowledged], { $0.stored[1].value = "refused" }),
            (
                "a retry stored it", [.doubled],
                { $0.stored += [.init(version: other, value: "one")] }
            ),
            ("If-Match was ignored", [.reordered], { $0.writes[1].previous = 0 }),
            ("a later write is ordered first", [.reordered], { $0.writes[2].began = 6 }),
            ("a member has another block", [.forked], { $0.chains[1][2] = "other" }),
            ("a receipt's block was replaced", [.lost], { $0.chains[0][3] = "other" }),
            ("a receipt's block was dropped", [.lost], { $0.chains[0].removeLast() }),
        ]
        for damage in damages {
            var history = Self.sound
            damage.apply(&history)
            #expect(history.anomalies.map(\.kind) == damage.kinds, "\(damage.name)")
        }
    }

    @Test(arguments: ["Clinic", "Hospital"]) func onlyOthersOvertakeAPendingWrite(_ member: String)
    {
        let history = WriteHistory(writes: [
            .init(
                value: "a", began: 1, ended: 2, position: .init(height: 2, index: 0, blockHash: ""),
                member: "Clinic", isPending: true),
            .init(
                value: "b", began: 3, ended: 4, position: .init(height: 1, index: 0, blockHash: ""),
                member: member),
        ])
        #expect(history.anomalies.map(\.kind) == (member == "Clinic" ? [.reordered] : []))
    }

    @Test func aPendingWriteOvertakesNobody() {
        let history = WriteHistory(writes: [
            .init(
                value: "a", began: 1, ended: 2,
                position: .init(height: 2, index: 0, blockHash: "")),
            .init(
                value: "b", began: 3, ended: 4, position: .init(height: 1, index: 0, blockHash: ""),
                member: "Clinic", isPending: true),
        ])
        #expect(history.anomalies.map(\.kind) == [.reordered])
    }
}
