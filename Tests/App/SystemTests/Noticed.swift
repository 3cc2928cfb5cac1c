import Foundation
import TestSupport

/// A doctor whose own server is told when something is written about a patient.
struct Noticed {
    private let receiver: NoticeReceiver
    private let doctor: HTTPClient
    private let path: String

    /// Subscribes, and waits until the receiver has answered the handshake.
    init(_ receiver: NoticeReceiver, _ doctor: HTTPClient, patient: String) async throws {
        let filter =
            "http://hl7.org/fhir/uv/subscriptions-backport/StructureDefinition/"
            + "backport-filter-criteria"
        let body =
            #"{"resourceType":"Subscription","status":"requested","reason":"news","#
            + #""criteria":"urn:cairn:topic:records","_criteria":{"extension":[{"#
            + #""url":"\#(filter)","valueString":"patient=Patient/\#(patient)"}]},"#
            + #""channel":{"type":"rest-hook","endpoint":"http://127.0.0.1:\#(receiver.port)/","#
            + #""payload":"application/fhir+json"}}"#
        let made = try await doctor.send("POST", "/fhir/Subscription", Data(body.utf8))
        guard made.status == 201, let id = made.object["id"] as? String else {
            throw Network.Problem(description: "no subscription: \(made)")
        }
        self.receiver = receiver
        self.doctor = doctor
        path = "/fhir/Subscription/\(id)"
        try await wait(for: "active", events: 0)
    }

    /// Waits until the doctor's node says so.
    func wait(for status: String, events: Int) async throws {
        try await Network.eventually("the subscription is \(status) with \(events) events") {
            let answer = try await doctor.get(path + "/$status")
            let said = [#""valueCode":"\#(status)""#, #""valueString":"\#(events)""#]
            return (said.allSatisfy { answer.text.contains($0) }, "\(answer)")
        }
    }

    /// Has observations written while the receiver is away, and waits until it was not reached.
    func miss(_ numbers: ClosedRange<Int>, by staff: HTTPClient) async throws {
        receiver.stop()
        for number in numbers {
            let body =
                #"{"resourceType":"Observation","id":"news-\#(number)","status":"final","#
                + #""code":{"coding":[{"system":"http://loinc.org","code":"2345-7"}]},"#
                + #""subject":{"reference":"Patient/41"}}"#
            let made = try await staff.send(
                "PUT", "/fhir/Observation/news-\(number)", Data(body.utf8))
            guard made.status == 201 else { throw Network.Problem(description: "\(made)") }
        }
        try await wait(for: "error", events: numbers.upperBound)
    }
}
