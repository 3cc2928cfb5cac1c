package import CairnKit

extension OutsideTransport {
    /// Reaches witnesses, receivers and the mail server through a client.
    package init(_ client: OutsideClient) {
        self.init { url, mediaType, body, limitBytes, authorization in
            let answer = try await client.post(
                url, mediaType: mediaType, body, limitBytes: limitBytes,
                authorization: authorization)
            return OutsideAnswer(status: answer.status, body: answer.body)
        }
        read = { url, limitBytes in
            let answer = try await client.notices.get(url, limitBytes: limitBytes)
            return OutsideAnswer(
                status: answer.status, body: answer.body, keptSeconds: answer.keptSeconds)
        }
        var notices = NoticeTransport { call in
            do {
                return try await client.notices.post(
                    call.url, mediaType: NoticeCall.mediaType, call.body,
                    authorization: call.authorization, method: call.method, headers: call.headers,
                    within: call.seconds, sign: call.sign)
            } catch let refusal as NoticeClient.Refusal {
                throw NodeError(.forbidden, refusal.rawValue)
            }
        }
        if let mail = client.mail { notices.mail = { try await NoticeMail.send(to: $0, by: mail) } }
        self.notices = notices
    }
}
