package import CairnKit

extension FormularyFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .pharmaciesAndInsurers: [FormularyCommand.self]
    ]
}

struct FormularyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "formulary", "Prepare a site's own formulary.",
        discussion: """
            A node reads formulary.txt in its data directory at start. Without one it uses the \
            starter set, which is model-written and not clinically validated.

            """, examples: "starter >formulary.txt", "validate formulary.txt",
        subcommands: [Starter.self, Validate.self])

    struct Starter: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "formulary starter", "Print the starter formulary.", examples: ">formulary.txt")

        func run() async throws { Output.raw(DrugKnowledge.starterFile) }
    }

    struct Validate: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "formulary validate", "Check a formulary's format, not its clinical content.",
            examples: "formulary.txt")

        @Argument(help: "The formulary file.") var file: String
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let knowledge: DrugKnowledge
            do {
                knowledge = try DrugKnowledge(
                    file: FileSystem.read(file, limitBytes: DrugKnowledge.fileBytesMax))
            } catch let fault as FormularyFault {
                throw CommandFailure.usage("\(file): \(fault)", hint: FormularyFeature.formatHint)
            } catch {
                throw CommandFailure.usage(
                    "cannot read \(file)",
                    hint: "give a text file of at most \(DrugKnowledge.fileBytesMax >> 20) MiB")
            }
            let (all, limited, rules) = (
                knowledge.ingredientCount, knowledge.limits.count, knowledge.interactions.count
            )
            guard output.json else {
                return Output.line(
                    "\(knowledge.label): \(all) medicines, \(limited) with dose limits, "
                        + "\(rules) interaction rules"
                )
            }
            Output.json(
                JSONObject([
                    "label": knowledge.label, "medicines": all, "withDoseLimits": limited,
                    "interactions": rules,
                ]).bytes)
        }
    }
}
