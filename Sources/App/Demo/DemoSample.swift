import CairnKit
import FoundationEssentials
import SampleData

/// Fills a demo network with the sample's patients.
struct DemoSample {
    let layout: DemoLayout

    /// Generates the sample's files unless they exist.
    func generate() async throws {
        // The manifest is written last: a folder without it is left from an interrupted run.
        guard !FileManager.default.fileExists(atPath: "\(layout.sample)/\(SampleManifest.name)")
        else { return }
        try? FileManager.default.removeItem(atPath: layout.sample)
        try await DemoProcess.run(["sample", "--out", layout.sample], in: layout.folder)
    }

    /// Loads the sample. After an interruption, it stores only what is missing.
    func load(showingProgress: Bool) async throws {
        try await generate()
        try await concurrently(DemoMember.sampled) { member in
            let output = try await layout.run(
                ["load", "\(layout.sample)/\(member.folder)"], at: member)
            guard showingProgress, let summary = output.split(separator: "\n").last else { return }
            Output.line("  \(DemoReport.padded(member.name))\(summary)")
        }
    }
}
