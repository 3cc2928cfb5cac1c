import CairnKit

extension DemoResearch {
    /// Every site allows the study extracts.
    func setUpExtracts() async throws {
        try await concurrently(Self.sites) { member in
            try await layout.step("extracts-\(member.folder)") {
                try await layout.client(member).post(
                    "extract-permits", ["study": Self.study, "allowed": true])
            }
        }
    }
}
