import AccessAudit
import FHIR
import FHIRSearch
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Proofs
@testable import RecordStore
import SearchIndex
import Testing

/// Concurrent writes to the same resource, and under the same condition.
@Suite("Writes that meet", .features)
struct WriteConditionTests {
    private static func with(_ body: (TestNode) async throws -> Void) async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        try await body(node)
        try await node.stop()
    }

    private static func patient(_ id: String? = nil, more: String = "") -> [UInt8] {
        let id = id.map { #","id":"\#($0)""# } ?? ""
        return Array(#"{"resourceType":"Patient"\#(id)\#(more)}"#.utf8)
    }

    private static func put(_ ids: [String]) -> [UInt8] {
        let entries = ids.map {
            #"{"resource":\#(String(decoding: patient($0), as: UTF8.self)),"#
                + #""request":{"method":"PUT","url":"Patient/\#($0)"}}"#
        }
        let list = entries.joined(separator: ",")
        return Array(
            #"{"resourceType":"Bundle","type":"transaction","entry":[\#(list)]}"#.utf8)
    }

    /// Without `If-Match` nobody minds what came before.
    @Test func unconditionalUpdatesAllSucceed() async throws {
        try await WriteConditionTests.with { node in
            let effects = try await withThrowingTaskGroup(of: WriteOutcome.Effect.self) { group in
                for _ in 0..<64 {
                    group.addTask {
                        try await node.node.records.update(
                            type: "Patient", id: "p", body: WriteConditionTests.patient("p"),
                            node.request()
                        ).effect
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(effects.filter { $0 == .created }.count == 1)
            #expect(effects.filter { $0 == .updated }.count == 63)
            let history = try await node.node.records.history(type: "Patient", id: "p", count: 100)
            #expect(history.total == 64)
        }
    }

    /// Transactions that change the same resources in another order wait for each other, not both.
    /// The limit ends a deadlock; long tests beside it may keep both threads for minutes.
    @Test(.timeLimit(.minutes(10))) func crossingTransactionsAllSucceed() async throws {
        try await WriteConditionTests.with { node in
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<24 {
                    let ids = number.isMultiple(of: 2) ? ["a", "b", "c"] : ["c", "b", "a"]
                    group.addTask {
                        _ = try await BundleProcessor(node.node.records, node.request()).process(
                            WriteConditionTests.put(ids))
                    }
                    group.addTask {
                        _ = try await node.node.records.update(
                            type: "Patient", id: "b", body: WriteConditionTests.patient("b"),
                            node.request())
                    }
                }
                try await group.waitForAll()
            }
            #expect(
                try await node.node.records.history(type: "Patient", id: "a", count: 1).total == 24)
            #expect(
                try await node.node.records.history(type: "Patient", id: "b", count: 1).total == 48)
        }
    }

    private static func create(
        _ node: TestNode, _ body: [UInt8], if criteria: String
    ) async throws -> WriteOutcome {
        try await node.node.records.create(
            type: "Patient", body: body, ifNoneExist: criteria, node.request())
    }

    /// What does not match its own condition answers for nobody.
    @Test func aCreateThatMissesItsOwnConditionLetsOneMatchBeCreated() async throws {
        try await WriteConditionTests.with { node in
            let criteria = "identifier=s|zz99"
            let made = try await WriteConditionTests.create(
                node, WriteConditionTests.patient(), if: criteria)
            #expect(made.effect == .created)
            let match = WriteConditionTests.patient(
                more: #","identifier":[{"system":"s","value":"zz99"}]"#)
            let effects = try await withThrowingTaskGroup(of: WriteOutcome.Effect.self) { group in
                for _ in 0..<10 {
                    group.addTask {
                        try await WriteConditionTests.create(node, match, if: criteria).effect
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(effects.filter { $0 == .created }.count == 1)
        }
    }

    @Test(arguments: [
        "identifier=s|a+b", "identifier=s%7Ca%2Bb", "_lastUpdated=ge2020",
        "identifier=s|a+b&_count=0", "identifier=s|a+b&_summary=count",
    ])
    func createsThatMeetTheirConditionCreateOnce(_ criteria: String) async throws {
        try await WriteConditionTests.with { node in
            let body = WriteConditionTests.patient(
                more: #","identifier":[{"system":"s","value":"a b"},{"system":"s","value":"a+b"}]"#)
            let effects = try await withThrowingTaskGroup(of: WriteOutcome.Effect.self) { group in
                for _ in 0..<10 {
                    group.addTask {
                        try await WriteConditionTests.create(node, body, if: criteria).effect
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
            #expect(effects.filter { $0 == .created }.count == 1)
        }
    }

    /// Pages can end early for a caller with restricted access. A condition must not, or it would
    /// create a duplicate or resolve an ambiguous reference.
    @Test func conditionIsEvaluatedOverAllRecords() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        _ = try await BundleProcessor(node.node.records, node.request()).process(
            WriteConditionTests.put((0..<130).map { "p\($0)" }))
        try await node.stop()
        var planning = IndexPlanning()
        planning.judgesFor = .zero
        let index = try RecordIndex(
            node.directory, try NodeIdentity.open(node.directory), contributors: [],
            planning: planning)
        let query = try SearchQuery(
            type: "Patient", parameters: [(name: "_lastUpdated", value: "ge2020")])
        let all = try index.matches(query, atMost: 200, in: .whole).map(\.record)
        #expect(all.count == 130)
        let ends = Set([all.first, all.last].compactMap { $0 })
        let scope = IndexScope { ends.contains($0.record) }
        #expect(try Set(index.matches(query, atMost: 2, in: scope).map(\.record)) == ends)
        try index.close()
    }

    /// Authors choose the ids of what they stamp, and a client may have given one before. The node
    /// goes on, also with a new index, and each record stays what it is.
    @Test func anIdThatIsTakenStopsNothing() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        let author = try Authoring(node)
        let item = try author.record(author.wallet.defaultKey.signingKey)
        let intent = try item.intent.get().intent
        let id = try #require(try RecordsCommand.writes(intent.command).first).record.description
        let made = try await node.node.records.update(
            type: "Binary", id: id,
            body: Array(#"{"resourceType":"Binary","id":"\#(id)","contentType":"a/b"}"#.utf8),
            node.request())
        #expect(await author.submit([item]) == [nil])
        for _ in 0..<2 {
            let found = try await node.node.records.read(type: "Binary", id: id, for: .rule)
            #expect(found.row.record == made.row?.record)
            try await node.stop()
            let findings = try await DataVerifier(node.directory).run().findings
            #expect(findings.isEmpty, "\(findings)")
            try FileManager.default.removeItem(atPath: node.directory.index)
            node = try await TestNode(folder.path)
        }
        try await node.stop()
    }

    /// A conditional write reveals what a search would, so it leaves an audit event too.
    @Test func conditionalWritesAuditTheirMatches() async throws {
        try await ErasureStage.with { stage in
            let (patient, _) = try await stage.patient()
            let subject = try await stage.subject(patient)
            let nurse = Viewer(stage.node.node, [.nurse])
            func create(
                _ type: String, _ more: String, if criteria: String? = nil
            ) async throws -> WriteOutcome.Effect {
                try await nurse.request { reader in
                    try await stage.records.create(
                        type: type, body: Array(#"{"resourceType":"\#(type)"\#(more)}"#.utf8),
                        ifNoneExist: criteria, WriteRequest(caller: nurse.caller, reader: reader)
                    ).effect
                }
            }
            #expect(try await create("Patient", "", if: "name=quetzal") == .unchanged)
            #expect(nurse.notes.all.last?.map(\.subject) == [subject])
            // Of what is refused, nothing else would tell.
            let asked: [(more: String, found: Identifier?)] = [("", subject), ("&code=1", nil)]
            for (more, found) in asked {
                let about = "Observation?patient=\(patient)\(more)"
                let refused = await #expect(throws: NodeError.self) {
                    try await create(
                        "Basic", #","code":{"text":"x"},"subject":{"reference":"\#(about)"}"#)
                }
                #expect(refused?.code == .preconditionFailed)
                #expect(nurse.notes.all.last?.map(\.subject) == [found])
            }
            #expect(nurse.notes.all.count == 3)
        }
    }

    /// Within one transaction the first entry answers for the second one only if it matches.
    @Test func equalConditionsOfATransactionAreOne() async throws {
        try await WriteConditionTests.with { node in
            func entry(_ more: String) -> String {
                let body = String(decoding: WriteConditionTests.patient(more: more), as: UTF8.self)
                return #"{"resource":\#(body),"request":{"method":"POST","url":"Patient","#
                    + #""ifNoneExist":"identifier=s|1"}}"#
            }
            let match = entry(#","identifier":[{"system":"s","value":"1"}]"#)
            let entries = [entry(""), match, match].joined(separator: ",")
            let bundle = #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#
            let outcome = try await BundleProcessor(node.node.records, node.request()).process(
                Array(bundle.utf8))
            let effects = outcome.entries.map { entry in
                if case .written(let write) = entry {
                    write.effect
                } else {
                    nil as WriteOutcome.Effect?
                }
            }
            #expect(effects == [.created, .created, .unchanged])
        }
    }

    /// Else whoever sends one twice would learn that a hidden record meets it.
    @Test func equalConditionsAreOneAlsoWhereAHiddenRecordMeetsThem() async throws {
        try await ErasureStage.with { stage in
            let criteria = "name=quetzal"
            let body = #"{"resourceType":"Patient","name":[{"family":"Quetzal"}]}"#
            let hidden = try await stage.records.create(
                type: "Patient", body: Array(body.utf8), ifNoneExist: criteria,
                stage.node.request())
            let nurse = Viewer(stage.node.node, [.nurse], person: stage.node.caller.person)
            try await stage.forbid(nurse, try #require(hidden.row).fhirID)
            let entry =
                #"{"resource":\#(body),"request":{"method":"POST","url":"Patient","#
                + #""ifNoneExist":"\#(criteria)"}}"#
            let bundle =
                #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entry),\#(entry)]}"#
            let outcome = try await BundleProcessor(stage.records, try nurse.writing()).process(
                Array(bundle.utf8))
            let written = outcome.entries.compactMap { entry in
                if case .written(let write) = entry { write } else { nil as WriteOutcome? }
            }
            #expect(written.map(\.effect) == [.created, .unchanged])
        }
    }

    /// Deletions are processed first.
    @Test func resourceDeletedInATransactionMatchesNoCondition() async throws {
        try await WriteConditionTests.with { node in
            let criteria = "identifier=s|1"
            let match = WriteConditionTests.patient(
                more: #","identifier":[{"system":"s","value":"1"}]"#)
            let former = try await WriteConditionTests.create(node, match, if: criteria)
            let gone = try #require(former.row).reference
            let entries = [
                #"{"request":{"method":"DELETE","url":"\#(gone)"}}"#,
                #"{"resource":\#(String(decoding: match, as: UTF8.self)),"#
                    + #""request":{"method":"POST","url":"Patient","ifNoneExist":"\#(criteria)"}}"#,
            ].joined(separator: ",")
            let bundle = #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#
            let outcome = try await BundleProcessor(node.node.records, node.request()).process(
                Array(bundle.utf8))
            let written = outcome.entries.compactMap { entry in
                if case .written(let write) = entry { write } else { nil as WriteOutcome? }
            }
            #expect(written.map(\.effect) == [.deleted, .created])
            // The condition is the new one's from now on.
            let again = try await WriteConditionTests.create(node, match, if: criteria)
            #expect(again.effect == .unchanged)
            #expect(again.row?.record == written.last?.row?.record)
        }
    }
}
