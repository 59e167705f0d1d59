using System.Text;
using Orchestrator.NodeAgent.Plugins;

namespace Orchestrator.Tests.Unit.Plugins;

public sealed class CharacterJoinerTests
{
    [Test]
    public void The_pieces_of_a_long_line_decode_to_the_line([Values("é", "€", "😀")] string character, [Range(0, 3)] int offset)
    {
        var text = new string('a', offset) + string.Concat(Enumerable.Repeat(character, 70_000)) + "\n";
        var (joiner, decoded) = (new CharacterJoiner(), new StringBuilder());
        foreach (var piece in Encoding.UTF8.GetBytes(text).Chunk(CharacterJoiner.PieceBytes))
        {
            decoded.Append(Decode(joiner, LogStream.Stdout, piece));
            Assert.That(Decode(joiner, LogStream.Stderr, [0xC3]), Is.EqualTo("\uFFFD"), "a short piece of the other stream");
        }
        Assert.That(decoded.ToString(), Is.EqualTo(text));
    }

    private static string Decode(CharacterJoiner joiner, LogStream stream, byte[] piece) => Encoding.UTF8.GetString(joiner.Join(
        new LogLine { TaskId = Assignments.Id(1), Stream = stream, Timestamp = DateTimeOffset.UnixEpoch, Text = piece }).Text.Span);
}
