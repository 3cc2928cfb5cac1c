import ArgumentParser
import CLIKit
import FHIR
import FoundationEssentials
import Identity

struct WalletListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "wallet list", "List the wallets in a folder.", examples: "", "~/wallets --json")

    @Argument(help: "The folder.") var folder = "./data/wallets"
    @OptionGroup var output: OutputOptions

    func run() throws {
        guard let names = try? FileManager.default.contentsOfDirectory(atPath: folder) else {
            throw CommandFailure.usage(
                "cannot list \(folder)", hint: "specify the folder that contains the wallets")
        }
        var wallets = [JSONObject]()
        for name in names.sorted() where name.hasSuffix(".wallet") {
            let path = folder.hasSuffix("/") ? folder + name : "\(folder)/\(name)"
            do throws(KeyFileError) {
                let file = try WalletFile.read(path)
                wallets.append(WalletPrinting.json(file, path: path))
                if !output.json {
                    let lock = file.isLocked || file.isBound ? "  locked" : ""
                    Output.line("\(path)  \(file.person)  \(file.label)\(lock)")
                }
            } catch {
                // One bad file does not hide the others.
                Output.error(CommandFailure(error).text(asJSON: output.json))
            }
        }
        if output.json { Output.report(list: wallets) }
    }
}
