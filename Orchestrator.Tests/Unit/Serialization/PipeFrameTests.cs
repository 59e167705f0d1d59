using System.IO.Pipelines;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Tests.Unit.Serialization;

public sealed class PipeFrameTests
{
    [Test]
    public async Task Frames_are_read_wherever_they_are_split()
    {
        var bytes = TwoFrames();
        for (var split = 1; split <= bytes.Length; split++)
        {
            var pipe = new Pipe();
            await pipe.Writer.WriteAsync(bytes[..split]);
            var first = ReadAsync(pipe);
            await pipe.Writer.WriteAsync(bytes[split..]);
            await pipe.Writer.CompleteAsync();
            ulong?[] numbers = [await first, await ReadAsync(pipe), await ReadAsync(pipe)];
            Assert.That(numbers, Is.EqualTo(new ulong?[] { 1, 2, null }), $"split at {split}");
        }
    }

    [Test]
    public async Task A_complete_frame_above_the_limit_is_rejected()
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(TwoFrames());
        await Assert.ThatAsync(() => ReadAsync(pipe, maxBytes: 1), Throws.TypeOf<InvalidDataException>());
    }

    private static ReadOnlyMemory<byte> TwoFrames()
    {
        var batch = new FrameBatch();
        batch.Add(new NetworkAck { Number = 1 });
        batch.Add(new NetworkAck { Number = 2 });
        return batch.Written;
    }

    private static async Task<ulong?> ReadAsync(Pipe pipe, int maxBytes = 100) =>
        (await FrameStream.ReadFrameAsync<NetworkAck>(
            pipe.Reader, await pipe.Reader.ReadAsync(), maxBytes, CancellationToken.None))?.Number;
}
