using System.Buffers.Binary;
using System.Net;
using System.Text;

namespace Orchestrator.Tests.Support.Networks;

/// <summary>Encodes DNS queries and parses responses independently of the product's code.</summary>
internal static class DnsMessages
{
    internal const int A = 1;
    internal const int Pointer = 12;
    internal const int Aaaa = 28;
    internal const int Srv = 33;
    internal const int Any = 255;

    internal static byte[] Ask(string name, int type, int? room = null, int id = 0x1234, int flags = 0x0100)
    {
        var message = new List<byte>();
        Add(message, id, flags, 1, 0, 0, room is null ? 0 : 1);
        foreach (var label in name.Split('.', StringSplitOptions.RemoveEmptyEntries).Select(Encoding.UTF8.GetBytes))
            message.AddRange([(byte)label.Length, .. label]);
        message.Add(0);
        Add(message, type, 1);
        if (room is not null)
        {
            message.Add(0);
            Add(message, 41, room.Value, 0, 0, 0);
        }
        return [.. message];
    }

    /// <summary>Builds a response with these A records.</summary>
    internal static byte[] Reply(byte[] query, int reason, params string[] addresses)
    {
        var reply = new List<byte>(query);
        foreach (var address in addresses)
        {
            Add(reply, 0xc00c, A, 1, 0, 60, 4);
            reply.AddRange(IPAddress.Parse(address).GetAddressBytes());
        }
        var bytes = reply.ToArray();
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(2), (ushort)(0x8180 | reason));
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(6), (ushort)addresses.Length);
        return bytes;
    }

    internal static DnsAnswer Read(byte[] reply)
    {
        var at = 12;
        var name = new List<string>();
        while (reply[at] > 0)
        {
            name.Add(Encoding.UTF8.GetString(reply, at + 1, reply[at]));
            at += reply[at] + 1;
        }
        at += 5;
        var records = new List<string>();
        for (var left = Number(reply, 6); left > 0; left--)
        {
            Assert.That(Number(reply, at), Is.EqualTo(0xc00c), "each answer is about the question's name");
            var (type, length) = (Number(reply, at + 2), Number(reply, at + 10));
            var data = reply[(at + 12)..(at + 12 + length)];
            var seconds = (Number(reply, at + 6) << 16) | Number(reply, at + 8);
            records.Add($"{(type == Pointer ? Encoding.ASCII.GetString(data) : new IPAddress(data))} {seconds}");
            at += 12 + length;
        }
        var extension = Number(reply, 10) == 1;
        Assert.That(reply, Has.Length.EqualTo(at + (extension ? 11 : 0)), "nothing is behind the last record");
        return new DnsAnswer(Number(reply, 0), reply[3] & 15, string.Join('.', name), records)
        {
            IsCut = (reply[2] & 2) != 0, IsExtended = extension,
        };
    }

    /// <summary>The answers as text: <c>[OWNER ]DATA</c>, with the owner only if it is not the question's name.</summary>
    internal static string[] Answers(byte[] reply)
    {
        var at = 12;
        NameAt(reply, ref at);
        at += 4;
        var answers = new string[Number(reply, 6)];
        for (var i = 0; i < answers.Length; i++)
        {
            var isSame = Number(reply, at) == 0xc00c;
            var owner = isSame ? "" : NameAt(reply, ref at) + " ";
            at += isSame ? 2 : 0;
            var (type, start) = (Number(reply, at), at + 10);
            at = start + Number(reply, at + 8);
            var name = type == Srv ? start + 6 : start;
            answers[i] = owner + (type is A or Aaaa ? $"{new IPAddress(reply[start..at])}"
                : type == Srv ? $"{NameAt(reply, ref name)}:{Number(reply, start + 4)}"
                : NameAt(reply, ref name));
        }
        return answers;
    }

    private static string NameAt(byte[] bytes, ref int at)
    {
        var labels = new List<string>();
        for (; bytes[at] > 0; at += bytes[at] + 1)
            labels.Add(Encoding.UTF8.GetString(bytes, at + 1, bytes[at]));
        at++;
        return string.Join('.', labels);
    }

    private static int Number(byte[] bytes, int at) => BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(at));

    private static void Add(List<byte> message, params int[] numbers)
    {
        foreach (var number in numbers)
            message.AddRange([(byte)(number >> 8), (byte)number]);
    }
}

internal sealed record DnsAnswer(int Id, int Reason, string Name, List<string> Records)
{
    internal bool IsCut { get; init; }

    internal bool IsExtended { get; init; }
}
