/// How far apart two names of medicines are.
enum NameDistance {
    /// A name without the differences that are not heard: ph and f, y and i, doubled letters.
    static func sound(_ name: String) -> [UInt8] {
        var letters = [Character]()
        for written in name {
            let letter: Character = written == "y" ? "i" : written == "k" ? "c" : written
            if letter == "h", letters.last == "p" {
                letters[letters.count - 1] = "f"
            } else if letter != letters.last, letter != "h" || letters.last != "t" {
                letters.append(letter)
            }
        }
        for ending in "se" where letters.last == ending { letters.removeLast() }
        return Array(String(letters).utf8)
    }

    /// The optimal string alignment distance; `nil` above `limit`.
    static func edits(_ one: [UInt8], _ other: [UInt8], limit: Int) -> Int? {
        func within(_ left: Int, _ right: Int, _ budget: Int) -> Bool {
            var left = left
            var right = right
            while left < one.count, right < other.count, one[left] == other[right] {
                left = left + 1
                right = right + 1
            }
            let rest = (one.count - left, other.count - right)
            guard abs(rest.0 - rest.1) <= budget else { return false }
            if rest.0 == 0 || rest.1 == 0 { return true }
            guard budget > 0 else { return false }
            let isSwap =
                rest.0 > 1 && rest.1 > 1 && one[left] == other[right + 1]
                && one[left + 1] == other[right]
            return within(left + 1, right + 1, budget - 1) || within(left + 1, right, budget - 1)
                || within(left, right + 1, budget - 1)
                || isSwap && within(left + 2, right + 2, budget - 1)
        }
        return within(0, 0, limit) ? (0...limit).first { within(0, 0, $0) } : nil
    }
}
