/// Some published EPCIS documents have a key twice in one object. Like most JSON readers, the
/// repository takes the last value.
enum RepeatedKeys {
    private struct Container {
        let isObject: Bool
        var expectsKey = true
        /// Where each member starts.
        var starts: [Int] = []
        /// By key, the number of its latest member.
        var members: [ArraySlice<UInt8>: Int] = [:]
    }

    /// The text with blanks in the place of each member that a later one replaces. Lines and
    /// columns stay, and so do all other faults, which the parser then reports.
    static func resolved(_ text: [UInt8], depthMax: Int) -> [UInt8] {
        var result = text
        var open: [Container] = []
        var position = 0
        while position < text.count, open.count <= depthMax {
            let top = open.count - 1
            switch Unicode.Scalar(text[position]) {
            case "{", "[": open.append(Container(isObject: text[position] == UInt8(ascii: "{")))
            case "}", "]": _ = open.popLast()
            case "," where top >= 0: open[top].expectsKey = true
            case "\"":
                let start = position
                position = closingQuote(in: text, after: start)
                guard top >= 0, open[top].isObject, open[top].expectsKey else { break }
                let number = open[top].starts.count
                open[top].expectsKey = false
                open[top].starts.append(start)
                guard
                    let earlier = open[top].members.updateValue(
                        number, forKey: text[start..<position])
                else { break }
                for index in open[top].starts[earlier]..<open[top].starts[earlier + 1]
                where text[index] > UInt8(ascii: " ") {
                    result[index] = UInt8(ascii: " ")
                }
            default: break
            }
            position += 1
        }
        return result
    }

    private static func closingQuote(in text: [UInt8], after start: Int) -> Int {
        var position = start + 1
        while position < text.count, text[position] != UInt8(ascii: "\"") {
            position += text[position] == UInt8(ascii: "\\") ? 2 : 1
        }
        return min(position, text.count)
    }
}
