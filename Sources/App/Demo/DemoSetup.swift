import CairnKit
import FoundationEssentials

/// A part of the demo that dates its records from the demo's first start.
protocol DemoSetup: Sendable {
    var layout: DemoLayout { get }
    var start: Date { get }
}

extension DemoLayout {
    /// When the setup began, so that a step that is repeated on another day sends the same dates.
    func start() throws -> Date {
        let path = "\(data(.hospital))/demo-start"
        let kept = FileManager.default.contents(atPath: path)
            .flatMap { UInt64(String(decoding: $0, as: UTF8.self)) }
        let seconds = kept ?? WallClock.nowMs() / 1_000
        if kept == nil { try FileWriting.write(Array("\(seconds)".utf8), to: path) }
        return Date(timeIntervalSince1970: Double(seconds))
    }
}

extension DemoSetup {
    func recordName(of user: DemoUser) async throws {
        guard user.member.admittedAs.hasPatients else {
            return try await layout.client(user.member).submit(
                form: "/people/\(user.person)/name", ["name": user.name])
        }
        let words = user.name.split(separator: " ").map(String.init)
        let practitioner = JSONObject([
            "identifier": [user.identifier], "active": true,
            "name": [JSONObject(["family": words.last, "given": Array(words.dropLast())])],
        ])
        try await layout.client(user.member).put("Practitioner", user.label, practitioner)
    }

    /// Waits until a member's node has every block that another has now.
    func catchUp(
        _ member: DemoMember, with other: DemoMember, on channel: String = DemoClient.channel
    ) async throws {
        func height(_ member: DemoMember) async throws -> UInt64 {
            try await layout.client(member).with {
                try await $0.contracts(channel: channel).height
            }
        }
        let target = try await height(other)
        try await waitUntil("\(member.name) lags behind \(other.name)", log: layout.log(member)) {
            try await height(member) >= target
        }
    }

    /// A FHIR dateTime, relative to the start.
    func time(hours: Int) -> String { (start + Duration.hours(hours).totalSeconds).ISO8601Format() }

    /// A FHIR date, relative to the start.
    func day(_ days: Int) -> String { String(time(hours: days * 24).prefix(10)) }

    /// Unlike `JSONObject.concept`, the text is not claimed to be the code's official display.
    static func concept(_ system: String, _ code: String, _ text: String? = nil) -> JSONObject {
        JSONObject(["coding": [JSONObject.coding(system, code)], "text": text])
    }
}
