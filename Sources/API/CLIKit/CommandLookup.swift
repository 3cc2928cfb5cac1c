import ArgumentParser

/// Finds a mistyped command in a command line, and what may have been meant.
struct CommandLookup {
    private static let suggestionsMax = 3

    /// The words that name a command, starting with `cairn`.
    private var path = ["cairn"]
    private var command: any ParsableCommand.Type
    /// The word after `path`, if a subcommand could stand there and the word is not one.
    private var stray: String?

    init(_ arguments: [String], root: any ParsableCommand.Type) {
        command = root
        for word in arguments.dropFirst(arguments.first == "help" ? 1 : 0) {
            guard !word.hasPrefix("-"), !command.configuration.subcommands.isEmpty else { break }
            guard let next = Self.subcommand(word, of: command) else {
                stray = word
                break
            }
            command = next
            path.append(word)
        }
    }

    /// The failure for an unknown command; `nil` if the word may be an argument of a default
    /// subcommand, as in `cairn share 41`.
    var failure: CommandFailure? {
        guard let stray, command.configuration.defaultSubcommand == nil else { return nil }
        return .usage(
            "unknown command " + (path.dropFirst() + [stray]).joined(separator: " "),
            hint: suggestion ?? "see `\(path.joined(separator: " ")) --help` for usage")
    }

    /// Names the commands with the nearest spelling, or with this name one level down.
    var suggestion: String? {
        guard let word = stray?.lowercased(), !word.isEmpty else { return nil }
        let scored = command.configuration.subcommands.compactMap { child -> (String, Int)? in
            let name = child._commandName
            if name != word, Self.subcommand(word, of: child) != nil {
                return ("\(name) \(word)", 1)
            }
            if name != word, word.count > 2, name.hasPrefix(word) { return (name, 1) }
            let distance = Self.distance(Array(word), Array(name))
            return distance <= max(name.count / 3, 1) ? (name, distance) : nil
        }
        guard let least = scored.map(\.1).min() else { return nil }
        let meant = scored.filter { $0.1 == least }.map(\.0).sorted { $0.count < $1.count }
            .prefix(Self.suggestionsMax).map { "`\((path + [$0]).joined(separator: " "))`" }
        return "did you mean \(meant.joined(separator: " or "))?"
    }

    private static func subcommand(
        _ word: String, of command: any ParsableCommand.Type
    ) -> (any ParsableCommand.Type)? {
        command.configuration.subcommands.first {
            $0._commandName == word || $0.configuration.aliases.contains(word)
        }
    }

    /// The optimal string alignment distance: insertions, deletions, substitutions and swaps of
    /// neighbours.
    private static func distance(_ typed: [Character], _ name: [Character]) -> Int {
        var older = [Int]()
        var last = Array(0...name.count)
        for (i, letter) in typed.enumerated() {
            var row = [i + 1]
            for (j, other) in name.enumerated() {
                var cost = min(last[j + 1] + 1, row[j] + 1, last[j] + (letter == other ? 0 : 1))
                if i > 0, j > 0, letter == name[j - 1], typed[i - 1] == other {
                    cost = min(cost, older[j - 1] + 1)
                }
                row.append(cost)
            }
            older = last
            last = row
        }
        return last[name.count]
    }
}
