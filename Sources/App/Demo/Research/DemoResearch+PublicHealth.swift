import CairnKit
import SampleData

/// Five quiet weeks, then gastroenteritis in one district, and three notifiable cases.
extension DemoResearch {
    private static let district = "Harbourside"
    private static let snomed = "http://snomed.info/sct"
    /// At each member, for the district and for the rest of the town.
    private static let patientsEach = 5

    private typealias Illness = (code: String, name: String)
    private static let gastroenteritis: Illness = ("25374005", "Gastroenteritis")
    private static let everyday: [Illness] = [
        ("95891005", "Influenza-like illness"), gastroenteritis, ("49727002", "Cough"),
        ("95891005", "Influenza-like illness"), ("271807003", "Rash"),
    ]

    func setUpPublicHealth() async throws {
        try await concurrently([DemoMember.hospital, .clinic]) { member in
            try await layout.step("case-reporting-\(member.folder)") {
                try await enableReporting(at: member)
            }
            try await layout.step("outbreak-\(member.folder)") { try await recordIllness(member) }
        }
        // The authority would ask by itself within five minutes.
        try await layout.step("outbreak-alert") {
            try await catchUp(.institute, with: .hospital)
            _ = try await layout.client(.publicHealthOfficer).get("/api/v1/public-health/counts")
        }
    }

    private func enableReporting(at member: DemoMember) async throws {
        let enable = [
            "public-health", "enable", "--authority", DemoMember.institute.name, "--statute",
            "infection-act-6",
        ]
        try await catchUp(member, with: .institute)
        guard member != .hospital else {
            try await layout.run(enable, as: try .named("privacy-officer"))
            return
        }
        // In a small practice the administrator is the privacy officer too.
        try await layout.client(member).takeRole("privacy-officer")
        try await layout.run(enable, at: member)
    }

    private func recordIllness(_ member: DemoMember) async throws {
        let client = try layout.client(member)
        let patients = try await client.list("entry", at: "/fhir/Patient?_count=200")
            .compactMap { $0["resource"] }.filter(Self.isExtra(at: member))
            .prefix(2 * Self.patientsEach)
        let ids = patients.compactMap { $0["id"]?.string }
        guard !ids.isEmpty else { return }
        var entries: [JSONObject] = []
        func add(_ illness: Illness, patient: Int, daysAgo: Int) {
            let id = "demo-illness-\(entries.count)"
            let condition = JSONObject([
                "clinicalStatus": Self.concept(
                    "http://terminology.hl7.org/CodeSystem/condition-clinical",
                    daysAgo > 7 ? "resolved" : "active"),
                "code": Self.concept(Self.snomed, illness.code, illness.name),
                "subject": JSONObject.reference("Patient/\(ids[patient % ids.count])"),
                "onsetDateTime": day(-daysAgo),
            ])
            entries.append(.putting("Condition", id: id, condition))
        }
        for (number, daysAgo) in stride(from: member == .hospital ? 40 : 39, to: 2, by: -2)
            .enumerated()
        {
            add(Self.everyday[daysAgo * 2 % 5], patient: number * 3 + number / 5, daysAgo: daysAgo)
        }
        for patient in 0..<Self.patientsEach {
            add(Self.gastroenteritis, patient: patient, daysAgo: patient < 2 ? 2 : 1)
        }
        add(("302231008", "Salmonella infection"), patient: 0, daysAgo: 1)
        if member == .hospital { add(("27836007", "Pertussis"), patient: 7, daysAgo: 4) }
        let moves = patients.prefix(Self.patientsEach).compactMap(Self.namingDistrict)
        let bundle = JSONObject.transaction(moves + entries)
        try await client.send(.post, "/fhir", bundle.bytes, as: "application/fhir+json")
    }

    /// Tells a member's own living patients who have no part in the story.
    private static func isExtra(at member: DemoMember) -> (JSONView) -> Bool {
        let site: SampleMember = member == .hospital ? .hospital : .clinic
        let cast = Set(SampleRole.allCases.map { SampleStory.patientID($0, at: site) })
        return { patient in
            let marks = [patient["meta"]?["source"], patient["deceasedDateTime"], patient["link"]]
            return marks.allSatisfy { $0 == nil } && !cast.contains(patient["id"]?.string ?? "")
        }
    }

    /// The entry that adds the district to a Patient's address; `nil` if it has one.
    private static func namingDistrict(of patient: JSONView) -> JSONObject? {
        let json = String(decoding: patient.rawBytes, as: UTF8.self)
        guard let id = patient["id"]?.string, !json.contains(#""district""#) else { return nil }
        let moved = json.replacing(#""city""#, with: #""district":"\#(district)","city""#)
        return .updating("Patient/\(id)", with: JSONValue.raw(ArraySlice(moved.utf8)))
    }
}
