extension Words {
    /// Spellings and their sounds, by their first letter. The first that fits counts.
    private static let sounds: [[(spelling: Word, sound: Word)]] = {
        let rules = """
            sthm:sm sce:se sci:si sh:S tio:So th:t ph:f pn:n ps:s rh:r ch:k ce:se ci:si cy:si c:k \
            qu:kw x:ks z:s y:i eu:u ew:u oo:u ee:i ea:ia gm:m gn:n kn:n wh:w wr:r
            """
        var table = [[(spelling: Word, sound: Word)]](repeating: [], count: 256)
        for rule in rules.split(separator: " ") {
            let parts = rule.split(separator: ":").map { Word($0.utf8) }
            table[Int(parts[0][0])].append((parts[0], parts[1]))
        }
        return table
    }()

    /// A phonetic key, the same for "pneumonia" and "numonia". Unlike Soundex it keeps the vowels,
    /// which tell many medical words apart.
    static func sound(of word: Word) -> Word {
        var key = Word()
        var rest = word[...]
        key.reserveCapacity(word.count)
        func add(_ letter: UInt8) { if key.last != letter { key.append(letter) } }
        while let letter = rest.first {
            let rule = sounds[Int(letter)].first { rest.starts(with: $0.spelling) }
            if let rule { rule.sound.forEach(add) } else { add(letter) }
            rest.removeFirst(rule?.spelling.count ?? 1)
        }
        return key
    }
}
