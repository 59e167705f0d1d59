using System.Text;
using Orchestrator.Manager.Api.Logs;

namespace Orchestrator.Tests.Unit.Logs;

public sealed class LongLinesTests
{
    private const int Piece = 64 * 1024;

    [Test]
    public async Task A_split_line_is_reassembled_despite_interleaved_lines()
    {
        var text = Encoding.UTF8.GetBytes(new string('é', 70_000) + "\n");
        var pieces = text.Chunk(Piece).Select(piece => Of("a", piece)).ToArray();
        var lines = await JoinAsync([pieces[0], Of("b", "short\n"u8), .. pieces[1..]]);
        Assert.That(lines.Select(line => line.TaskId.Value), Is.EqualTo(new[] { "b", "a" }));
        Assert.That(lines[1].Text.ToArray(), Is.EqualTo(text));
    }

    [Test]
    [Category("Slow")]
    public async Task A_line_that_is_too_long_is_cut_between_characters()
    {
        var text = Encoding.UTF8.GetBytes("x" + new string('é', 1 << 20) + "\n");
        var lines = await JoinAsync(text.Chunk(Piece).Select(piece => Of("a", piece)));
        Assert.That(lines, Has.Length.EqualTo(3));
        Assert.That(lines.Select(line => Encoding.UTF8.GetString(line.Text.Span)), Has.None.Contains('\uFFFD'));
        Assert.That(lines.SelectMany(line => line.Text.ToArray()), Is.EqualTo(text));
    }

    [TestCase(5)]
    [TestCase(Piece)]
    [TestCase(Piece + 5)]
    public async Task A_last_line_without_an_end_is_not_lost(int length)
    {
        var text = Enumerable.Repeat((byte)'x', length).ToArray();
        var lines = await JoinAsync(text.Chunk(Piece).Select(piece => Of("a", piece)));
        Assert.That(lines.Single().Text.ToArray(), Is.EqualTo(text));
    }

    private static LogLine Of(string task, ReadOnlySpan<byte> text) =>
        new() { TaskId = new TaskId(task), Stream = LogStream.Stdout, Text = text.ToArray() };

    private static async Task<LogLine[]> JoinAsync(IEnumerable<LogLine> pieces)
    {
        var lines = new List<LogLine>();
        await foreach (var line in LongLines.JoinAsync(pieces.ToAsyncEnumerable(), CancellationToken.None))
            lines.Add(line);
        return [.. lines];
    }
}
