import Foundation
import Testing

struct ConfigTextTests {
    @Test func aRepeatedSettingIsNamedWithItsLine() async throws {
        let folder = try TempFolder("config")
        let text = """
            { # Ward 3
              "publicURL": "https://a.example", // the "old" one
              "publicURL": "https://b.example", /* new */
            }
            """
        try folder.write(Data(text.utf8), to: "config.json")
        let result = try await CairnBinary.run(
            [
                "serve", "--data", folder.url("data").path, "--config",
                folder.url("config.json").path,
            ],
            timeoutSeconds: 20)
        #expect(result.exit == 2 && result.stderr.contains("line 3: publicURL is given twice"))
    }
}
