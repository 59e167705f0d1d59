using System.Buffers.Binary;
using System.Net.Sockets;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Length-prefixed DNS messages over TCP.</summary>
internal static class DnsStream
{
    /// <returns>null if the connection closes before a complete message</returns>
    internal static async Task<byte[]?> ReadAsync(Socket socket, CancellationToken ct)
    {
        var length = new byte[2];
        if (!await FillAsync(socket, length, ct))
            return null;
        var message = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
        return await FillAsync(socket, message, ct) ? message : null;
    }

    internal static async Task WriteAsync(Socket socket, byte[] message, CancellationToken ct)
    {
        byte[] sent = [(byte)(message.Length >> 8), (byte)message.Length, .. message];
        for (var at = 0; at < sent.Length;)
            at += await socket.SendAsync(sent.AsMemory(at), ct);
    }

    private static async Task<bool> FillAsync(Socket socket, byte[] buffer, CancellationToken ct)
    {
        for (var at = 0; at < buffer.Length;)
        {
            var count = await socket.ReceiveAsync(buffer.AsMemory(at), ct);
            if (count == 0)
                return false;
            at += count;
        }
        return true;
    }
}
