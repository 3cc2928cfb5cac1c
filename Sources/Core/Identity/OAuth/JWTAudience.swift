/// For whom a JWT is: one name, or several (RFC 7519 section 4.1.3).
struct JWTAudience: Decodable {
    let names: [String]

    init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        if let name = try? value.decode(String.self) {
            names = [name]
        } else {
            names = try value.decode([String].self)
        }
    }
}
