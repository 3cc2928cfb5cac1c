import CairnKit
import SampleData

extension DemoStory {
    /// The main patient asks a question, which waits for a doctor or a nurse.
    func writeToCareTeam() async throws {
        let user = try DemoUser.named("patient")
        let text = "Should I take my tablets on the morning of a blood test?".replacing(
            " ", with: "+")
        let request = ClientRequest(
            .post, "/patients/\(SampleStory.patientID(.main, at: .hospital))/messages",
            headers: [("content-type", "application/x-www-form-urlencoded")],
            body: .bytes(Array("form-key=\(user.person)&text=\(text)".utf8), digest: nil))
        _ = try await layout.client(user).with { try await $0.send(request) }
    }
}
