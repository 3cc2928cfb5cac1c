import NIOCore

extension Channel {
    /// Ends the connection once the other end has acknowledged nothing for so long: the machine is
    /// gone, or a firewall on the way has forgotten the connection. By itself the system waits for
    /// a quarter of an hour, and where nothing is to be sent, for ever.
    func endUnacknowledged(afterSeconds seconds: Int) -> EventLoopFuture<Void> {
        // TCP_KEEPIDLE, TCP_KEEPINTVL and TCP_USER_TIMEOUT (milliseconds): tcp(7).
        let options: [(ChannelOptions.Types.SocketOption, Int)] = [
            (.socketOption(.so_keepalive), 1),
            (.tcpOption(NIOBSDSocket.Option(rawValue: 4)), max(1, seconds / 3)),
            (.tcpOption(NIOBSDSocket.Option(rawValue: 5)), max(1, seconds / 3)),
            (.tcpOption(NIOBSDSocket.Option(rawValue: 18)), 1_000 * seconds),
        ]
        return EventLoopFuture.andAllSucceed(
            options.map { option, value in setOption(option, value: value) }, on: eventLoop)
    }
}
