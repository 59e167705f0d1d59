using System.IO.Pipelines;
using System.Net.WebSockets;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Tests.Unit.TaskAccess;

public sealed class TaskChannelTests
{
    private static CancellationToken None => CancellationToken.None;

    [Test]
    public async Task Data_of_many_windows_arrives_in_order()
    {
        var (up, down) = (new Pipe(), new Pipe());
        await using var client = Open(down, up);
        await using var node = Open(up, down);
        var data = new byte[(5 * TaskChannel.WindowBytes) + 17];
        new Random(1).NextBytes(data);
        using var source = new MemoryStream(data);
        using var received = new MemoryStream();
        var sending = client.SendAllAsync(source, None);
        while (await ReceiveAsync(node) is { Kind: TaskFrameKind.Data } frame)
            received.Write(frame.Payload.Span);
        await sending;
        Assert.That(received.ToArray().AsSpan().SequenceEqual(data));
    }

    [Test]
    public async Task A_bulk_transfer_arrives_whole(
        [Values(0, 1, TaskFrame.MaxPayloadBytes, TaskChannel.BulkBytes - (4 * TaskFrame.HeaderBytes), (5 * TaskChannel.WindowBytes) + 17)] int length)
    {
        var (up, down) = (new Pipe(), new Pipe());
        await using var client = Open(down, up);
        await using var node = Open(up, down);
        var data = new byte[length];
        new Random(1).NextBytes(data);
        using MemoryStream source = new(data), observed = new(), received = new();
        var sending = SendAsync();
        while (await ReceiveAsync(client) is { Kind: TaskFrameKind.Data } frame)
            received.Write(frame.Payload.Span);
        await sending;
        Assert.That(received.ToArray().AsSpan().SequenceEqual(data) && observed.ToArray().AsSpan().SequenceEqual(data));

        async Task SendAsync()
        {
            await node.SendBulkAsync(source, observed.Write, None);
            await node.SendAsync(TaskFrame.Of(TaskFrameKind.End), None);
        }
    }

    [Test]
    public async Task A_stream_sends_full_batches_and_loses_nothing_at_their_boundaries([Seeds(20)] int seed)
    {
        var random = new Random(seed);
        var data = new byte[random.Next(TaskChannel.BulkBytes, 3 * TaskChannel.BulkBytes)];
        random.NextBytes(data);
        int[] sizes = [0, 1, 512, TaskFrame.MaxPayloadBytes - 1, TaskFrame.MaxPayloadBytes, TaskFrame.MaxPayloadBytes + 1];
        using MemoryStream wire = new(), received = new();
        await using (var sender = new TaskChannel(new Pipe().Reader.AsStream(), wire, None))
        {
            using var output = new ChannelStream(sender, _ => { }, None);
            for (int sent = 0, count; sent < data.Length; sent += count)
            {
                output.Write(data, sent, count = Math.Min(sizes[random.Next(sizes.Length)], data.Length - sent));
                Assert.That(wire.Length % TaskChannel.BulkBytes, Is.Zero);
            }
            output.Complete();
        }
        wire.Position = 0;
        await using var receiver = new TaskChannel(wire, Stream.Null, None);
        using var input = new ChannelStream(receiver, _ => { }, None);
        input.CopyTo(received);
        Assert.That(received.ToArray().AsSpan().SequenceEqual(data));
    }

    [Test]
    public async Task Signals_the_result_and_a_disconnect_overtake_input_that_nobody_reads()
    {
        var (up, down) = (new Pipe(), new Pipe());
        await using var client = Open(down, up);
        await using var node = Open(up, down);
        var full = new TaskFrame(TaskFrameKind.Data, new byte[TaskFrame.MaxPayloadBytes]);
        for (var i = 0; i < TaskChannel.WindowBytes / full.Cost; i++)
            await client.SendAsync(full, None);
        var blocked = client.SendAsync(full, None).AsTask();

        await client.SendAsync(TaskFrame.Of(TaskFrameKind.Signal, 15), None);
        Assert.That((await node.Controls.ReadAsync().AsTask().WaitAsync(Eventually.Patience)).Number, Is.EqualTo(15));
        Assert.That(blocked.IsCompleted, Is.False);

        await node.SendAsync(TaskFrame.Of(TaskFrameKind.Exit, 143), None);
        Assert.That((await ReceiveAsync(client)).Number, Is.EqualTo(143));
        await Assert.CatchAsync<OperationCanceledException>(() => blocked.WaitAsync(Eventually.Patience));

        await up.Writer.CompleteAsync();
        await node.Completion.WaitAsync(Eventually.Patience);
    }

    [Test]
    public async Task A_stream_that_is_cut_anywhere_never_looks_complete()
    {
        byte[] whole = [.. TaskFrame.Of(TaskFrameKind.Data, "data").ToBytes(), .. TaskFrame.Of(TaskFrameKind.End).ToBytes()];
        for (var length = 0; length < whole.Length; length++)
        {
            using var input = new MemoryStream(whole, 0, length);
            await using var channel = new TaskChannel(input, Stream.Null, None);
            using var stream = new ChannelStream(channel, _ => { }, None);
            Assert.Throws<TaskAccessException>(() => stream.CopyTo(Stream.Null), $"after {length} bytes");
        }
    }

    [Test]
    public async Task An_aborted_WebSocket_is_a_lost_connection()
    {
        using var socket = WebSocket.CreateFromStream(Stream.Null, new WebSocketCreationOptions());
        await using var stream = WebSocketStream.Create(socket, WebSocketMessageType.Binary);
        socket.Abort();
        await using var channel = new TaskChannel(stream, stream, None);
        await Assert.ThrowsAsync<TaskAccessException>(() => ReceiveAsync(channel));
    }

    [Test]
    public async Task A_peer_that_ignores_its_credit_is_disconnected()
    {
        var frame = TaskFrame.Of(TaskFrameKind.Data, "x").ToBytes();
        using var input = new MemoryStream([.. Enumerable.Repeat(frame, 20_000).SelectMany(bytes => bytes)]);
        await using var channel = new TaskChannel(input, Stream.Null, None);
        await channel.Completion;
        using var stream = new ChannelStream(channel, _ => { }, None);
        Assert.That(() => stream.CopyTo(Stream.Null), Throws.TypeOf<TaskAccessException>().With.Message.Contains("credit"));
    }

    [Test]
    public async Task Random_frames_end_the_channel_with_an_error()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var random = new Random(seed);
            var bytes = Enumerable.Range(0, 8)
                .SelectMany(_ => new TaskFrame((TaskFrameKind)random.Next(10), new byte[random.Next(6)]).ToBytes()).ToArray();
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            using var input = new MemoryStream(bytes);
            await using var channel = new TaskChannel(input, Stream.Null, None);
            await Assert.ThrowsAsync<TaskAccessException>(
                async () =>
                {
                    while (true)
                        await ReceiveAsync(channel);
                },
                $"seed {seed}");
        }
    }

    private static TaskChannel Open(Pipe input, Pipe output) => new(input.Reader.AsStream(), output.Writer.AsStream(), None);

    private static Task<TaskFrame> ReceiveAsync(TaskChannel channel) =>
        channel.ReceiveAsync(None).AsTask().WaitAsync(Eventually.Patience);
}
