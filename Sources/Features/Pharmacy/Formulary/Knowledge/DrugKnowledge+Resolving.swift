/// From text to substances. Every word is accounted for: as a name, as a word of the vocabulary,
/// or as unknown.
extension DrugKnowledge {
    /// Shorter names are too close to each other to correct one typing error, or to suggest a name
    /// that is two away.
    private static let lettersMin = (oneEdit: 5, twoEdits: 7)

    /// Reads the text of a medicine or a pack.
    package func product(_ text: String) -> Product { product(text) { _ in [] } }

    /// - Parameter lookUp: the ingredients of a name that the formulary lacks.
    func product(_ text: String, lookUp: (String) -> [String]) -> Product {
        let words = Tokens(text).items
        var product = Product()
        var place = 0
        var nameEnd = -1
        while place < words.count {
            let word = words[place]
            let match = name(at: place, in: words)
            let meanings = Vocabulary.synonyms[word] ?? [word]
            let isBesideName =
                place == nameEnd
                || !isSalt(words.dropFirst(place + 1).first)
                    && name(at: place + 1, in: words)?.name.kind == .medicine
            place += match?.length ?? 1
            if isSalt(word), isBesideName, match?.length ?? 1 == 1 {
                product.salts.insert(meanings[0])
                nameEnd = place
            } else if let name = match?.name, name.kind != .unlisted {
                // In "penicillin antibiotics" the second name adds nothing.
                let repeats =
                    name.kind == .group && place - (match?.length ?? 1) == nameEnd
                    && product.substances.last?.tags.isSuperset(of: name.targets) == true
                if !repeats { add(name, to: &product) }
                nameEnd = place
            } else if Tokens.number(word) != nil
                // A letter after a name makes another product: Zyrtec-D.
                || meanings.allSatisfy(Vocabulary.fillers.contains)
                    && !(word.count == 1 && word >= "a" && word != "x" && place - 1 == nameEnd)
            {
                product.rest.items.append(word)
                if word == "-", place - 1 == nameEnd { nameEnd = place }
            } else if word.count == 1, place < words.count, Tokens.number(words[place]) != nil {
                // The number belongs to the name: vitamin B12.
                add(unknown: word + words[place], mayBeTypo: false, to: &product)
            } else {
                let known = lookUp(word)
                for name in known { add(ingredient: name, to: &product) }
                if known.isEmpty {
                    add(
                        unknown: match?.name.written.lowercased() ?? word, mayBeTypo: match == nil,
                        to: &product)
                }
                nameEnd = place
            }
        }
        describe(&product)
        return product
    }

    /// What a terminology's name stands for, if the formulary has exactly that name.
    func substances(named text: String) -> [Substance] {
        let all = Tokens(text).items
        var product = Product()
        for words in [all, all.filter { !Vocabulary.fillers.contains($0) }] {
            if let (name, length) = name(at: 0, in: words), length == words.count {
                add(name, to: &product)
            }
        }
        return product.substances
    }

    /// Adds an ingredient that a terminology names, and which therefore has no typing error.
    func add(ingredient: String, to product: inout Product) {
        let named = self.product(ingredient)
        guard named.corrections.isEmpty else {
            return add(unknown: ingredient.lowercased(), mayBeTypo: false, to: &product)
        }
        for substance in named.substances where substance.kind != .lookAlike {
            product.add(substance)
        }
    }

    private func isSalt(_ word: String?) -> Bool {
        word.map { Vocabulary.salts.contains(Vocabulary.synonyms[$0]?[0] ?? $0) } ?? false
    }

    /// The longest name that begins at a place, in the singular or the plural.
    private func name(at place: Int, in words: [String]) -> (name: Name, length: Int)? {
        guard place < words.count, words[place] != "-" else { return nil }
        for end in (place + 1...min(words.count, place + Self.nameTokensMax)).reversed() {
            let key = Self.key(words[place..<end])
            let other = names[key.last == "s" ? String(key.dropLast()) : key + "s"]
            guard let name = names[key] ?? (other?.kind == .medicine ? nil : other) else {
                continue
            }
            // Tylenol 3 is a product, and Tylenol 3 g a dose.
            var after = Tokens(items: Array(words[(end - 1)...].prefix(2))).canonical
            after.take("# \(Measure.units)|x")
            if after.items != [""] { return (name, end - place) }
        }
        return nil
    }

    private func add(_ name: Name, as kind: Substance.Kind? = nil, to product: inout Product) {
        if name.kind == .allergen { product.namesAllergen = true }
        for target in name.targets {
            product.add(
                Substance(
                    kind: kind ?? (name.kind == .group ? .group : .ingredient), name: target,
                    tags: tags[target] ?? []))
        }
    }

    private func add(unknown word: String, mayBeTypo: Bool, to product: inout Product) {
        let sound = NameDistance.sound(word)
        let limit = word.count >= Self.lettersMin.twoEdits ? 2 : 1
        var near = [(edits: Int, name: Name)]()
        if mayBeTypo, word.count >= Self.lettersMin.oneEdit {
            for name in names.values where name.kind != .allergen {
                if let edits = NameDistance.edits(sound, name.sound, limit: limit) {
                    near.append((edits, name))
                }
            }
            near.sort { ($0.edits, $0.name.written) < ($1.edits, $1.name.written) }
        }
        if let best = near.first, best.edits <= 1, best.name.kind != .unlisted,
            near.allSatisfy({ $0.edits > best.edits * 2 || $0.name.targets == best.name.targets })
        {
            product.corrections.append((word, best.name.written))
            return add(best.name, to: &product)
        }
        let groups = stems.filter {
            $0.stem.first == "-"
                ? word.hasSuffix($0.stem.dropFirst()) : word.hasPrefix($0.stem.dropLast())
        }
        product.add(
            Substance(
                kind: .unknown, name: word, tags: Set(groups.flatMap { tags[$0.group] ?? [] })))
        for (_, name) in near { add(name, as: .lookAlike, to: &product) }
    }

    private func describe(_ product: inout Product) {
        // A group beside one of its members only describes it: Lantus insulin.
        let described = Set(product.substances.filter { $0.kind == .ingredient }.flatMap(\.tags))
        product.described = product.substances.filter {
            $0.kind == .group && described.contains($0.name)
        }
        product.substances.removeAll { $0.kind == .group && described.contains($0.name) }
        let tokens = product.rest.canonical
        let form = Vocabulary.forms.first { !$0.words.isDisjoint(with: tokens.items) }
        product.form = form?.name
        product.route = tokens.items.compactMap { Vocabulary.routes[$0] }.first ?? form?.route
        product.isModifiedRelease = tokens.items.contains("modified")
        product.strengths = Strength.all(
            in: tokens, isCombination: product.substances.count > 1 || !product.isRecognised)
    }
}
