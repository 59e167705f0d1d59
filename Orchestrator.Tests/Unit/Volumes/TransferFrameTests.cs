using Orchestrator.Core.Serialization;
using Orchestrator.Core.Transport;
using Orchestrator.NodeAgent.Volumes.Moves;

namespace Orchestrator.Tests.Unit.Volumes;

/// <summary>Older nodes read and write the frames of a transfer with <see cref="FrameStream"/>.</summary>
public sealed class TransferFrameTests
{
    [Test]
    public async Task Batches_arrive_as_ordinary_frames([Values(1, 256, 245_760, 1_000_003)] int length)
    {
        var sent = RandomBytes(length);
        using var wire = new MemoryStream();
        await using var channel = new TransferChannel(wire, TimeProvider.System, default);
        channel.Writer.Write(sent);
        channel.Writer.Flush();

        wire.Position = 0;
        var received = new List<byte>();
        while (await FrameStream.ReadFrameAsync<VolumeTransferFrame>(wire, VolumeTransferFrame.MaxBytes, default) is { } frame)
            received.AddRange(frame.Data.Span);
        Assert.That(received.SequenceEqual(sent));
    }

    [Test]
    public void Data_is_read_without_allocating_copies([Values(1, 255, 256)] int lastFrame)
    {
        var sent = RandomBytes((50 * VolumeTransferFrame.MaxDataBytes) + lastFrame);
        using var wire = new MemoryStream(
            Encode(sent.Chunk(VolumeTransferFrame.MaxDataBytes).Select(data => new VolumeTransferFrame { Data = data })));
        using var channel = new TransferChannel(wire, TimeProvider.System, default);
        var received = new byte[sent.Length];

        var before = GC.GetAllocatedBytesForCurrentThread();
        channel.ReadExactly(received);

        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(sent.Length / 10));
        Assert.That(received.SequenceEqual(sent));
    }

    [Test]
    public async Task Relayed_data_ends_before_the_next_command()
    {
        var data = new VolumeTransferFrame { Data = RandomBytes(1000) };
        using var wire = new MemoryStream(Encode(data, data, new() { Kind = VolumeFrameKind.Done }, data));
        var reader = new TransferFrameReader(wire);
        await reader.ReadAsync(default);
        Assert.That(reader.TakeEncodedData().ToArray(), Is.EqualTo(Encode(data, data)));
        Assert.That((await reader.ReadAsync(default)).Kind, Is.EqualTo(VolumeFrameKind.Done));
    }

    [TestCase("ffffffff", typeof(InvalidDataException))]
    [TestCase("000000069200c5010000", typeof(InvalidDataException))]
    [TestCase("000000069200", typeof(EndOfStreamException))]
    public void A_malformed_frame_is_rejected(string hex, Type error)
    {
        using var wire = new MemoryStream(Convert.FromHexString(hex));
        using var channel = new TransferChannel(wire, TimeProvider.System, default);
        Assert.That(() => channel.Receive(), Throws.TypeOf(error));
    }

    private static byte[] RandomBytes(int length)
    {
        var bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        return bytes;
    }

    private static byte[] Encode(params IEnumerable<VolumeTransferFrame> frames)
    {
        var batch = new FrameBatch();
        foreach (var frame in frames)
            batch.Add(frame);
        return batch.Written.ToArray();
    }
}
