using System.Buffers;
using DotNext.Buffers;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Events;

/// <summary>Lets several sources write events to one response.</summary>
internal sealed class EventWriter(HttpContext http) : IDisposable
{
    private readonly SemaphoreSlim _writeLock = new(1);
    private readonly TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Sends the headers. Until then, writes wait and the request can still fail with a status.</summary>
    public async Task BeginAsync()
    {
        await Respond.BeginAsync(http, Respond.JsonType);
        _begun.SetResult();
    }

    public async Task WriteAsync(Action<IBufferWriter<byte>> write, CancellationToken ct)
    {
        await _begun.Task.WaitAsync(ct);
        using var buffer = new PoolingArrayBufferWriter<byte>();
        write(buffer);
        if (buffer.WrittenMemory.IsEmpty)
            return;
        using var permit = await _writeLock.AcquireAsync(ct);
        await http.Response.BodyWriter.WriteAsync(buffer.WrittenMemory, http.RequestAborted);
    }

    public void Dispose() => _writeLock.Dispose();
}
