import Contracts
import LedgerCore

extension RefusedCase {
    static let erasures: [RefusedCase] =
        erasureRequests + erasureDecisions + erasureReports + legalHolds + retention

    /// What becomes of one command, where the nurse is the officer.
    private static func act(
        _ stage: Stage, _ command: WireErasureCommand, by person: (House) -> Person = \.nurse
    ) throws -> RefusalReason? {
        try stage.submit(stage.erasure(command, by: person(stage.home)))
    }

    private static let erasureRequests: [RefusedCase] = [
        .init(.malformed, "an erasure command that says nothing") { try act($0, .init()) },
        .init(.malformed, "an erasure of no record") { try act($0, ErasureCommands.request([])) },
        .init(.malformed, "an erasure of one record twice") { stage in
            let record = try stage.written()[0]
            return try act(stage, ErasureCommands.request([record, record]))
        },
        .init(.malformed, "an erasure on a ground off the list") { stage in
            try act(stage, ErasureCommands.request(stage.written(), "because"))
        },
        .init(.unknownRecord, "an erasure of nothing") { stage in
            try act(stage, ErasureCommands.request([stage.draw()]))
        },
        .init(.notCustodian, "an erasure of another member's record") { stage in
            let records = try stage.written()
            let guest = try stage.guest()
            return try stage.submit(
                stage.erasure(ErasureCommands.request(records), by: guest.doctor), by: guest)
        },
        .init(.policyNotMet, "an erasure decided by a doctor") { stage in
            try act(
                stage, ErasureCommands.request(stage.written(), "order", reason: "court"),
                by: \.doctor)
        },
        .init(.stampNotAllowed, "an officer's decision under a doctor's name") { stage in
            try stage.appointOfficer()
            let request = try ErasureCommands.request(stage.written(), "order", reason: "court")
            return try stage.submit(
                stage.act(.erasure, request, by: stage.home.doctor, stage.home.nurse))
        },
        .init(.erasureWaits, "a second request for a record") { stage in
            let records = try stage.written(2)
            try stage.accept(
                stage.erasure(ErasureCommands.request([records[1]]), by: stage.home.doctor))
            return try act(stage, ErasureCommands.request(records), by: \.doctor)
        },
        .init(.recordErased, "an erasure of an erased record") { stage in
            try stage.appointOfficer()
            let records = try stage.written()
            _ = try stage.approved(records)
            return try act(stage, ErasureCommands.request(records))
        },
        .init(.recordErased, "a version after an erasure") { stage in
            try stage.appointOfficer()
            let record = try stage.written()[0]
            _ = try stage.approved([record])
            return try stage.submit(
                stage.records([stage.write(record, after: 1)], by: stage.home.doctor))
        },
        .init(.recordErased, "satisfied by an erased record") { stage in
            try stage.appointOfficer()
            let record = try stage.written()[0]
            _ = try stage.approved([record])
            return try stage.submit(
                stage.records([stage.write(stage.draw(), conditional: true)], by: stage.home.doctor)
                { $0.writes[0].satisfiedBy = record })
        },
    ]

    /// A refused request of the doctor's.
    private static func refused(_ stage: Stage) throws -> Digest {
        try stage.appointOfficer()
        let id = try stage.acceptedID(
            stage.erasure(ErasureCommands.request(stage.written()), by: stage.home.doctor))
        try stage.accept(stage.erasure(ErasureCommands.decide(id, false), by: stage.home.nurse))
        return id
    }

    private static let erasureDecisions: [RefusedCase] = [
        .init(.unknownErasure, "a decision about nothing") {
            try act($0, ErasureCommands.decide(leaf(1), true))
        },
        .init(.policyNotMet, "a decision by whoever asked") { stage in
            let id = try stage.acceptedID(
                stage.erasure(ErasureCommands.request(stage.written()), by: stage.home.doctor))
            return try act(stage, ErasureCommands.decide(id, true), by: \.doctor)
        },
        .init(.erasureClosed, "a second decision") { stage in
            try act(stage, ErasureCommands.decide(refused(stage), true))
        },
        .init(.policyNotMet, "an appeal by somebody else") { stage in
            try act(stage, ErasureCommands.appeal(refused(stage)), by: \.administrator)
        },
        .init(.sameOfficer, "an appeal decided by who refused") { stage in
            let id = try refused(stage)
            try stage.accept(stage.erasure(ErasureCommands.appeal(id), by: stage.home.doctor))
            return try act(stage, ErasureCommands.decide(id, true))
        },
        .init(.erasureClosed, "a second appeal") { stage in
            let id = try refused(stage)
            try stage.accept(stage.erasure(ErasureCommands.appeal(id), by: stage.home.doctor))
            try stage.accept(
                stage.erasure(ErasureCommands.decide(id, false), by: stage.home.administrator))
            return try act(stage, ErasureCommands.appeal(id), by: \.doctor)
        },
    ]

    private static let erasureReports: [RefusedCase] = [
        .init(.policyNotMet, "a report by a person") { stage in
            try stage.appointOfficer()
            return try act(stage, ErasureCommands.report(stage.approved(stage.written())))
        },
        .init(.policyNotMet, "a request by a node") { stage in
            try stage.submit(stage.report(ErasureCommands.request(stage.written())))
        },
        .init(.stampNotAllowed, "a node's report with another's stamp") { stage in
            let intent = stage.intent(
                stage.home.node, "erasure", Wire.encode(ErasureCommands.report(leaf(1))))
            return try stage.submit(
                stage.transaction(
                    intent,
                    stamps: [(.author, stage.home.nodeKey), (.approve, stage.home.nurse.key)]))
        },
        .init(.stampInvalid, "a node's report under a person's key") { stage in
            let intent = stage.intent(
                stage.home.node, "erasure", Wire.encode(ErasureCommands.report(leaf(1))))
            return try stage.submit(
                stage.transaction(intent, stamps: [(.author, stage.home.nurse.key)]))
        },
        .init(.malformed, "a report that says nothing") { stage in
            try stage.submit(stage.report(ErasureCommands.report(leaf(1), receipt: nil)))
        },
        .init(.notCustodian, "a report by who held nothing") { stage in
            try stage.appointOfficer()
            let id = try stage.approved(stage.written())
            let guest = try stage.guest()
            return try stage.submit(
                stage.report(ErasureCommands.report(id), by: guest), by: guest)
        },
        .init(.erasureClosed, "a report before the decision") { stage in
            let id = try stage.acceptedID(
                stage.erasure(ErasureCommands.request(stage.written()), by: stage.home.doctor))
            return try stage.submit(stage.report(ErasureCommands.report(id)))
        },
        .init(.erasureClosed, "a second report") { stage in
            try stage.appointOfficer()
            let id = try stage.approved(stage.written())
            try stage.accept(stage.report(ErasureCommands.report(id)))
            return try stage.submit(stage.report(ErasureCommands.report(id)))
        },
        .init(.claimHeld, "a report that ends another record's claim") { stage in
            try stage.appointOfficer()
            let id = try stage.approved(stage.written())
            try stage.accept(
                stage.records([stage.write(stage.draw())], by: stage.home.doctor) {
                    $0.claims = [.init(id: leaf(70), kind: .name, write: 0)]
                })
            return try stage.submit(
                stage.report(ErasureCommands.report(id, claims: [leaf(70)])))
        },
    ]

    private static let legalHolds: [RefusedCase] = [
        .init(.legalHold, "an erasure under a legal hold") { stage in
            try stage.appointOfficer()
            let records = try stage.written(3)
            try stage.accept(
                stage.erasure(ErasureCommands.hold([records[1]]), by: stage.home.nurse))
            return try act(stage, ErasureCommands.request(records, "order", reason: "court"))
        },
        .init(.legalHold, "a decision after a hold that came later") { stage in
            try stage.appointOfficer()
            let records = try stage.written()
            let id = try stage.acceptedID(
                stage.erasure(ErasureCommands.request(records), by: stage.home.doctor))
            try stage.accept(stage.erasure(ErasureCommands.hold(records), by: stage.home.nurse))
            return try act(stage, ErasureCommands.decide(id, true))
        },
        .init(.policyNotMet, "a hold by an administrator") { stage in
            try act(stage, ErasureCommands.hold(stage.written()), by: \.administrator)
        },
        .init(.holdsFull, "more holds than one record takes") { stage in
            try stage.appointOfficer()
            let records = try stage.written()
            for _ in 0..<64 {
                try stage.accept(stage.erasure(ErasureCommands.hold(records), by: stage.home.nurse))
            }
            return try act(stage, ErasureCommands.hold(records))
        },
        .init(.unknownHold, "lifted twice") { stage in
            try stage.appointOfficer()
            let id = try stage.acceptedID(
                stage.erasure(ErasureCommands.hold(stage.written()), by: stage.home.nurse))
            try stage.accept(stage.erasure(ErasureCommands.lift(id), by: stage.home.nurse))
            return try act(stage, ErasureCommands.lift(id))
        },
        .init(.policyNotMet, "lifted by a doctor") { stage in
            try stage.appointOfficer()
            let id = try stage.acceptedID(
                stage.erasure(ErasureCommands.hold(stage.written()), by: stage.home.nurse))
            return try act(stage, ErasureCommands.lift(id), by: \.doctor)
        },
    ]

    private static let retention: [RefusedCase] = [
        .init(.policyNotMet, "a schedule by a doctor") {
            try act($0, ErasureCommands.retention([("", "", "change", 10)]), by: \.doctor)
        },
        .init(.malformed, "a schedule with one rule twice") {
            try act(
                $0, ErasureCommands.retention([("", "DE", "change", 10), ("", "DE", "birth", 30)]))
        },
        .init(.malformed, "a schedule with a trigger off the list") {
            try act($0, ErasureCommands.retention([("", "", "moon", 10)]))
        },
        .init(.malformed, "a schedule for a place that is none") {
            try act($0, ErasureCommands.retention([("", "Germany", "change", 10)]))
        },
    ]
}
