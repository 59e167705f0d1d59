using System.Globalization;
using System.Net;
using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Networks.Firewall;

internal sealed record PortHolder(LocalPortKey Port, string Program);

/// <summary>The sockets of the calling thread's network namespace, read from <c>/proc</c>.</summary>
internal static class SocketTable
{
    private const string Listening = "0A";
    private const string Unconnected = "07";
    private const string Unknown = "another program";

    /// <returns>empty if only outgoing connections use the port</returns>
    internal static ImmutableArray<PortHolder> HoldersOf(LocalPortKey port)
    {
        var users = Read(port.Protocol).Where(entry => entry.Port == port.Number).ToArray();
        if (users.Length == 0)
            return [new PortHolder(port, Unknown)];
        var servers = users.Where(entry => entry.State is Listening or Unconnected)
            .Select(entry => (Address: AddressOf(entry.Address), entry.Inode)).DistinctBy(server => server.Address);
        return
        [
            .. from server in servers
               where port.Address is null || server.Address is null || server.Address.Equals(port.Address)
               select new PortHolder(
                   port with { Address = port.Address ?? server.Address }, NameOf(server.Inode) ?? Unknown),
        ];
    }

    /// <param name="hex">32-bit words in the host's byte order</param>
    /// <returns>null for the wildcard address</returns>
    private static IPAddress? AddressOf(string hex)
    {
        var address = new IPAddress(hex.Chunk(8).SelectMany(word => BitConverter.GetBytes(ParseHex(word))).ToArray());
        address = ClientAddress.Unmap(address);
        return address.IsWildcard() ? null : address;
    }

    /// <summary>Reads files such as <c>/proc/net/tcp</c>, after their header line. SCTP has no such file.</summary>
    private static IEnumerable<SocketEntry> Read(PortProtocol protocol)
    {
        var ipv4 = $"/proc/thread-self/net/{ProtocolName.Of(protocol)}";
        var lines = new[] { ipv4, ipv4 + "6" }.Where(File.Exists).SelectMany(path => File.ReadLines(path).Skip(1));
        foreach (var line in lines)
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, var local, _, var state, _, _, _, _, _,
                var inode, ..] && local.Split(':') is [var address, var port])
                yield return new SocketEntry(address, ParseHex(port), state, inode);
    }

    private static uint ParseHex(ReadOnlySpan<char> text) =>
        uint.Parse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    /// <returns><c>nginx (812)</c></returns>
    private static string? NameOf(string inode)
    {
        foreach (var process in Directory.EnumerateDirectories("/proc"))
            if (int.TryParse(Path.GetFileName(process), out var pid)
                && NameOf(process, $"socket:[{inode}]") is { } name)
                return $"{name} ({pid})";
        return null;
    }

    /// <returns>null if the process does not have the socket, or has just exited</returns>
    private static string? NameOf(string process, string socket) => FileErrors.OrElse(
        () => Directory.EnumerateFiles($"{process}/fd").Any(file => new FileInfo(file).LinkTarget == socket)
            ? File.ReadAllText($"{process}/comm").Trim()
            : null,
        fallback: null);

    private sealed record SocketEntry(string Address, uint Port, string State, string Inode);
}
