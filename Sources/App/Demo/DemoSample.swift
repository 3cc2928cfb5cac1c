import CLIKit
import FoundationEssentials
import SampleData

/// Fills a running demo network with the sample's patients.
struct DemoSample {
    let layout: DemoLayout

    /// Generates the sample and loads it. After an interruption, it stores only what is missing.
    func load(showingProgress: Bool) async throws {
        // The manifest is written last: a folder without it is left from an interrupted run.
        if !FileManager.default.fileExists(atPath: "\(layout.sample)/\(SampleManifest.name)") {
            try? FileManager.default.removeItem(atPath: layout.sample)
            try await DemoProcess.run(["sample", "--out", layout.sample], in: layout.folder)
        }
        if showingProgress { Output.line("Loading sixty invented patients:") }
        for member in DemoMember.sampled {
            let command =
                ["load", "\(layout.sample)/\(member.kind)"] + layout.administrator(of: member)
            if showingProgress {
                Output.raw(Array("  \(DemoReport.padded(member.name))".utf8))
                try await DemoProcess(command, log: nil).waitForSuccess()
            } else {
                try await DemoProcess.run(command, in: layout.folder)
            }
        }
    }
}
