using System.Runtime.CompilerServices;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <summary>A request body that switches the deadline to the client's timeout during each read.</summary>
internal sealed class TimedRequestBody(Stream body, RequestDeadline deadline) : ForwardStream
{
    /// <summary>The body is not buffered, so it cannot be sent again.</summary>
    public bool WasRead { get; private set; }

    public bool HasEnded { get; private set; }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        WasRead = true;
        deadline.WaitFor(client: true);
        var count = await body.ReadAsync(buffer, cancellationToken);
        deadline.WaitFor(client: false);
        HasEnded = count == 0 && !buffer.IsEmpty;
        return count;
    }
}
