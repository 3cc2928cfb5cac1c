import AccessPolicy
import ConsoleKit
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import StudiesContract

/// A request to the JSON API.
struct StudyRequest: Sendable {
    let handlers: Handlers
    let call: Call
    let caller: Caller
    private var fields: JSONView?

    /// Each is looked up and audited; a larger pile of forms takes several requests.
    static let patientsMax = 1_000

    /// Refuses other fields than these: a misspelt `study` would mean all research.
    init(_ handlers: Handlers, _ call: Call, body: [UInt8], fields known: [String]) throws {
        (self.handlers, self.call, caller) = (handlers, call, try call.requireCaller())
        guard !known.isEmpty else { return }
        let root: JSONView
        do { root = try JSONDocument(input: body).root } catch {
            throw NodeError(.badRequest, "\(error)")
        }
        guard root.kind == .object, root.members.allSatisfy({ known.contains($0.key.string ?? "") })
        else {
            throw NodeError(
                .badRequest,
                "the body must be a JSON object with only " + known.joined(separator: ", "))
        }
        fields = root
    }

    var service: StudyService { handlers.node.studies }

    /// Strings or numbers, alone or in an array.
    func list(_ name: String) throws -> [String] {
        try (fields?.items(name) ?? []).filter { $0.kind != .null }.map { value in
            guard let text = value.string ?? value.numberText else {
                throw NodeError(.badRequest, "\(name) must be text")
            }
            return text
        }
    }

    func text(_ name: String) throws -> String? {
        let values = try list(name)
        guard values.count <= 1 else { throw NodeError(.badRequest, "\(name) takes one value") }
        return values.first
    }

    func word<Word: RawRepresentable<String> & CaseIterable>(_ name: String) throws -> Word {
        try Word(typed: try text(name), for: name)
    }

    var study: Study? { get throws { try text("study").map(service.study(named:)) } }

    var proposal: StudyProposal {
        get throws {
            var proposal = StudyProposal(
                title: try text("title") ?? "", purpose: try text("purpose") ?? "",
                budget: try text("budget") ?? PrivacyBudget.standard)
            (proposal.types, proposal.sensitive) = (try list("types"), try list("sensitive"))
            (proposal.start, proposal.end) = (try text("start"), try text("end"))
            proposal.members = try list("members")
            proposal.protocolDigest = try text("protocol")
            return proposal
        }
    }

    func patient(_ text: String) async throws -> ResearchPatient {
        try await service.patient(text, try handlers.reader(call))
    }

    /// Records nothing unless every patient is found.
    func recordForms() async throws -> JSONObject {
        let (names, study, answer) = (
            try list("patients"), try study, try word("answer") as ResearchAnswer
        )
        guard (1...Self.patientsMax).contains(names.count) else {
            throw NodeError(.badRequest, "patients must have 1 to \(Self.patientsMax) ids")
        }
        var patients: [Identifier: String] = [:]
        for name in names {
            let found = try await patient(name)
            patients[found.subject] = found.row.fhirID
        }
        let kept = try await service.record(
            answer, subjects: Array(patients.keys), study: study, by: caller.person)
        return JSONObject([
            "recorded": patients.count - kept.count,
            "kept": JSONList(kept.compactMap { patients[$0] }.sorted()),
        ])
    }

    func json(_ study: Study) throws -> JSONObject {
        let terms = study.entry.terms
        let members = try zip(study.members, study.entry.decisions).map { member, decision in
            JSONObject([
                "id": "\(member)", "name": try service.name(of: member),
                "decision": decision.verdict.word, "by": Hex.encode(decision.person),
                "time": decision.atMs == 0 ? nil : Instant.format(Int64(decision.atMs)),
            ])
        }
        let actions = StudyAction.allCases.filter {
            service.obstacle(to: $0, study, for: caller) == nil
        }
        return JSONObject([
            "id": "\(study.id)", "title": study.title, "status": study.status.rawValue,
            "purpose": study.purpose, "researcher": "\(study.researcher)",
            "sponsor": try service.name(of: study.sponsor), "types": JSONList(study.types),
            "sensitive": JSONList(terms.classes), "start": FHIRTime.date(Int64(terms.fromMs)),
            "end": FHIRTime.date(Int64(terms.untilMs) - 1), "budget": epsilon(study.budget),
            "budgetMeaning": PrivacyBudget.meaning(study.budget),
            "spent": epsilon(study.spent), "remaining": epsilon(study.remaining),
            "queries": Int(study.entry.queries), "protocol": Hex.encode(terms.protocolDigest),
            "proposed": Instant.format(Int64(study.entry.proposedMs)), "members": members,
            "actions": JSONList(actions.map(\.rawValue)),
        ])
    }
}

private func epsilon(_ thousandths: UInt64) -> DecimalText? {
    DecimalText(typed: PrivacyBudget.text(thousandths))
}

extension Call {
    /// The path's argument, which is percent-encoded if it is a title.
    var studyName: String { (try? QueryString.pairs("name=" + argument(0)))?.first?.value ?? "" }
}

/// An array that is written also when it is empty.
struct JSONList<Element: JSONWritable>: JSONWritable {
    private let elements: [Element]

    init(_ elements: [Element]) { self.elements = elements }

    var isEmptyJSON: Bool { false }
    func write(to writer: inout JSONWriter) { elements.write(to: &writer) }
}

extension RawRepresentable<String> where Self: CaseIterable {
    init(typed text: String?, for name: String) throws {
        guard let word = text.flatMap(Self.init(rawValue:)) else {
            throw NodeError(
                .badRequest,
                "\(name) must be one of " + Self.allCases.map(\.rawValue).joined(separator: ", "))
        }
        self = word
    }
}

extension Statement {
    var json: JSONObject {
        JSONObject([
            "contract": contract.rawValue, "command": Hex.encode(command), "sentence": sentence,
            "detail": detail,
        ])
    }
}

extension PolicyStanding {
    var json: JSONObject {
        JSONObject([
            "policy": policy.rawValue, "votesToChange": JSONList(voters.map(\.name)),
            "votesNeeded": votesNeeded, "yearlyBudget": yearlyBudget.flatMap { epsilon($0.cap) },
            "yearlyBudgetLeft": yearlyBudget.flatMap { epsilon($0.left) },
        ])
    }
}

extension ResearchStanding {
    var json: JSONObject {
        func choice(_ answer: PatientAnswer?) -> JSONObject {
            JSONObject([
                "choice": answer.map { $0.isIn ? "in" : "out" } ?? "default",
                "paper": answer?.isRecorded,
            ])
        }
        var json = JSONObject([
            "policy": ResearchPolicy(isOptOut: isOptOut).rawValue, "objection": objects,
        ])
        json.add(contentsOf: choice(general))
        let studies = lines.map { line in
            var json = JSONObject([
                "id": "\(line.study.id)", "title": line.study.title,
                "status": line.study.status.rawValue, "takesPart": line.takesPart,
                "budgetMeaning": PrivacyBudget.meaning(line.study.budget),
                "enrolled": line.study.isTrial ? line.isEnrolled : nil,
                "uses": JSONList(line.usesMs.map { Instant.format(Int64($0)) }),
            ])
            json.add(contentsOf: choice(line.answer))
            return json
        }
        json.add("studies", JSONList(studies))
        return json
    }
}
