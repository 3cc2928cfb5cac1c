@testable import AccessPolicy
import Contracts
import FeatureKit
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
import SearchIndex
import TestSupport
import Testing

/// What the query index keeps of who may see what.
@Suite("Rule table", .features) struct RuleTableTests {
    private static func identifier(_ number: UInt64) -> Identifier {
        var random = SeededGenerator(seed: number)
        return Identifier(using: &random)
    }

    private static let member = identifier(1)
    private static let subject = identifier(2)
    private static let nurse = AccessCaller(
        person: identifier(3), member: member, roles: [.nurse], attributes: ["unit=icu"])
    private static let visitor = AccessCaller(
        person: identifier(4), member: identifier(5), roles: [.practitioner], attributes: [])

    private static func source(_ name: String) -> Digest { Digest.sha256(Array(name.utf8)) }

    /// Emergency treatment is treatment, whether all of it is forbidden or a part is excepted.
    @Test(arguments: [AccessRule.Kind.objection, .consent])
    func denyingTreatmentAlsoDeniesEmergencyTreatment(_ kind: AccessRule.Kind) throws {
        var opened = WireOpenBasis()
        opened.kind = kind.rawValue
        opened.grantee = Self.member.bytes.field
        opened.purposes = [PurposeOfUse.treat.rawValue]
        var terms = WireShareTerms()
        terms.provision.purposes = opened.purposes
        if kind == .consent { terms.exceptions = [terms.provision] }
        let rule = try #require(AccessRule(.zero, opened, terms))
        for purpose in [PurposeOfUse.treat, .etreat, .hoperat] {
            let question = AccessQuestion(
                Self.nurse, purpose, .read, record: Self.subject, custodian: Self.member, timeMs: 1)
            let decision = Access.decide(
                question, at: PolicyEnvironment(member: Self.member), under: [rule])
            #expect(decision.isPermitted == (purpose == .hoperat), "\(purpose)")
        }
    }

    /// One of each kind of audience; `named` is in force at times, for records, with exceptions.
    private static func rules() throws -> [String: AccessRule] {
        let unit = try #require(Attribute(name: "unit", value: "icu"))
        var rules: [String: AccessRule] = [:]
        let all: [(String, AccessRule.Kind, AccessRule.Whom)] = [
            ("anyone", .duty, .anyone), ("staff", .relationship, .staff(of: member)),
            ("role", .consent, .role(.nurse, at: member)),
            ("others' role", .consent, .role(.auditor, at: member)),
            ("attribute", .order, .attribute(unit, at: member)),
            ("team", .consent, .team(identifier(12), at: member)),
            ("named", .objection, .people([nurse.person, visitor.person])),
        ]
        for (name, kind, whom) in all {
            rules[name] = AccessRule(kind, source: source(name), .init(whom))
        }
        rules["named"]?.fromMs = 7
        rules["named"]?.untilMs = .max
        rules["named"]?.records = [identifier(6), identifier(7)]
        rules["named"]?.contexts = [identifier(13)]
        rules["named"]?.provision.purposes = Choice([.treat])
        rules["named"]?.provision.operations = Choice([.read])
        rules["named"]?.provision.sensitivity = Choice([.hiv, .opioidud])
        rules["named"]?.provision.dataFromMs = -5
        rules["named"]?.provision.dataUntilMs = 5
        rules["named"]?.exceptions = [
            .init(.people([identifier(8), identifier(9)])), .init(.attribute(unit, at: member)),
        ]
        rules["named"]?.exceptions[1].records = [identifier(7)]
        rules["named"]?.untouched = Choice([.psy, .sex])
        rules["named"]?.exceptions[1].contexts = [identifier(13), identifier(14)]
        return rules
    }

    /// Immediately after each change, and after a restart.
    @Test func lookupReturnsTheRulesThatApplyToTheCaller() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let rules = try Self.rules()
        func found(_ caller: AccessCaller, _ node: TestNode) throws -> Set<AccessRule> {
            Set(try node.node.access.rules.rules(of: Self.subject, for: caller))
        }
        func expected(_ names: [String], for caller: AccessCaller) throws -> Set<AccessRule> {
            Set(
                try names.map { name in
                    var rule = try #require(rules[name])
                    if name == "named" { rule.provision.whom = .people([caller.person]) }
                    return rule
                })
        }
        let table = node.node.access.rules
        #expect(try found(Self.nurse, node) == [])
        for (name, rule) in rules where name != "named" {
            try table.put([rule], from: rule.source, about: Self.subject)
        }
        #expect(!table.mayForbid)
        let changes = table.changes
        try table.put(
            [try #require(rules["named"])], from: Self.source("named"), about: Self.subject)
        #expect(table.mayForbid && table.changes > changes)
        let whole = try expected(
            ["anyone", "staff", "role", "attribute", "team", "named"], for: Self.nurse)
        #expect(try found(Self.nurse, node) == whole)
        #expect(
            try found(Self.visitor, node) == expected(["anyone", "named"], for: Self.visitor))
        #expect(try table.rules(of: Self.identifier(10), for: Self.nurse) == [])
        // People of the node's own member are told by one look, whom it names and whom it does not.
        let own = node.node.identity.member
        let colleague = AccessCaller(
            person: Self.identifier(13), member: own, roles: [.nurse], attributes: [])
        let ours = AccessRule(.consent, source: Self.source("ours"), .init(.staff(of: own)))
        try table.put([ours], from: ours.source, about: Self.subject)
        #expect(try found(colleague, node) == expected(["anyone"], for: colleague).union([ours]))
        #expect(try found(Self.nurse, node) == whole)
        try table.remove(ours.source)
        try await node.stop()

        let again = try await TestNode(folder.path)
        #expect(again.node.access.rules.mayForbid)
        #expect(try found(Self.nurse, again) == whole)
        // In the place of what the source had, about this patient alone.
        try again.node.access.rules.put([], from: Self.source("staff"), about: Self.subject)
        try again.node.access.rules.put([], from: Self.source("role"), about: Self.identifier(10))
        try again.node.access.rules.remove(Self.source("named"))
        #expect(!again.node.access.rules.mayForbid)
        #expect(
            try found(Self.nurse, again)
                == expected(["anyone", "role", "attribute", "team"], for: Self.nurse))
        try await again.stop()
    }

    /// A search that began before a change sees the old rules; no later search does.
    @Test func staleQueryDoesNotPopulateTheRuleCache() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        _ = try await node.node.records.create(
            type: "Patient", body: TestNode.patient("Okafor"), node.request())
        let rule = try #require(try Self.rules()["named"])
        let table = node.node.access.rules
        let moment = table.changes
        let scope = IndexScope { _ in
            try table.put([rule], from: rule.source, about: Self.subject)
            return try table.rules(of: Self.subject, for: Self.nurse, since: moment).isEmpty
        }
        let found = try node.node.records.index.rows(IndexQuery(type: "Patient"), in: scope)
        #expect(found.count == 1)
        #expect(try table.rules(of: Self.subject, for: Self.nurse).count == 1)
        try await node.stop()
    }

    /// What was written in the evening in California is of that day, and not of the next one.
    @Test func deniedDateRangeCoversEveryTimeZone() throws {
        var opened = WireOpenBasis()
        opened.kind = AccessRule.Kind.objection.rawValue
        opened.grantee = Self.member.bytes.field
        var terms = WireShareTerms()
        terms.provision.dataFromMs = 1_735_689_600_000
        terms.provision.dataUntilMs = 1_735_775_999_999
        let rule = try #require(AccessRule(.zero, opened, terms))
        for (hour, isSeen) in [(-15, true), (-13, false), (35, false), (37, true)] {
            var question = AccessQuestion(
                Self.nurse, .treat, .read, record: Self.subject, custodian: Self.member, timeMs: 1)
            question.dataMs = terms.provision.dataFromMs + Int64(hour) * 3_600_000
            let decision = Access.decide(
                question, at: PolicyEnvironment(member: Self.member), under: [rule])
            #expect(decision.isPermitted == isSeen, "\(hour)")
        }
    }

    /// Damaged bytes are refused, or are those of another rule; nothing stops at them.
    @Test func aRuleIsReadBackOrRefused() throws {
        var random = SeededGenerator(announcing: #function)
        for rule in try Self.rules().values {
            let bytes = rule.bytes
            #expect(AccessRule(source: rule.source, bytes: bytes) == rule)
            for length in bytes.indices {
                #expect(AccessRule(source: rule.source, bytes: Array(bytes[..<length])) == nil)
            }
            #expect(AccessRule(source: rule.source, bytes: bytes + [0]) == nil)
            for _ in 0..<300 {
                let changed = random.mutated(bytes, changesMax: 3)
                guard let other = AccessRule(source: rule.source, bytes: changed) else { continue }
                #expect(other.bytes == changed)
            }
        }
    }
}
