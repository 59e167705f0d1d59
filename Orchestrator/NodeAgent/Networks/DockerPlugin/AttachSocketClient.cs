using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Networks.DockerPlugin;

/// <summary>One line of JSON from the Docker network driver (a helper process) to the daemon's socket: a standalone
/// container joins or leaves a network. Either <see cref="Join"/> or <see cref="Leave"/> is set.</summary>
/// <param name="Join">the engine's ID of the joining endpoint</param>
/// <param name="Leave">the ID of the leaving endpoint; also sent for tasks; not retried if the daemon is down</param>
/// <param name="Network">the engine's id of the network to join</param>
public sealed record AttachSocketRequest(string Join = "", string Leave = "", string Network = "")
{
    public const int MaxLineBytes = 64 * 1024;
}

/// <param name="Attachment">text of an <see cref="Attachment"/></param>
/// <param name="Error">why the container cannot join, for the engine's user</param>
public sealed record AttachSocketResponse(string Attachment = "", string Error = "")
{
    public const string NotAttachable =
        "only service tasks can join this network; create the network with --attachable to allow other containers";
}

[JsonSerializable(typeof(AttachSocketRequest), TypeInfoPropertyName = "Request")]
[JsonSerializable(typeof(AttachSocketResponse))]
public sealed partial class AttachSocketJson : JsonSerializerContext;

/// <summary>Sends requests to the daemon on behalf of standalone containers.</summary>
/// <param name="work">runs leave requests in the background: while the engine waits, it cannot stop containers</param>
internal sealed class AttachSocketClient(string socketPath, HelperWork work, TimeProvider time)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    /// <exception cref="PluginException">the join is rejected, or the daemon does not respond</exception>
    internal async Task<Attachment> JoinAsync(string endpoint, string network, CancellationToken ct)
    {
        AttachSocketResponse response;
        try
        {
            response = await RequestAsync(new AttachSocketRequest(Join: endpoint, Network: network), ct);
        }
        catch (Exception e) when (e is IOException or SocketException or JsonException)
        {
            throw new PluginException(
                "the swarmnet daemon, which assigns this network's addresses, is not responding: start it (systemctl "
                + "start swarmnet) and try again. If it is running, check that the network is attachable", e);
        }

        // The engine stores the error. The daemon uses the driver's name in it to find the containers to restart.
        if (response.Error.Length > 0)
            throw new PluginException($"swarmnet: {response.Error}");
        return Attachment.Parse(response.Attachment)
            ?? throw new PluginException(
                $"the swarmnet daemon returned '{response.Attachment}', which is not a valid address");
    }

    /// <summary>Failures are ignored: a daemon that was down reconciles the endpoints when it starts.</summary>
    internal void Leave(string endpoint) => work.Track(LeaveAsync(endpoint));

    private async Task LeaveAsync(string endpoint)
    {
        try
        {
            await RequestAsync(new AttachSocketRequest(Leave: endpoint), CancellationToken.None);
        }
        catch (Exception e) when (e is IOException or SocketException or JsonException)
        {
        }
    }

    private async Task<AttachSocketResponse> RequestAsync(AttachSocketRequest request, CancellationToken ct)
    {
        using var deadline = new Deadline(RequestTimeout, time, ct);
        try
        {
            await using var stream = await SocketCalls.ConnectUnixAsync(socketPath, deadline.Token);
            var payload = JsonSerializer.SerializeToUtf8Bytes(request, AttachSocketJson.Default.Request);
            await stream.WriteAsync((byte[])[.. payload, (byte)'\n'], deadline.Token);
            using var reader = new StreamReader(stream);
            var response = await reader.ReadLineAsync(deadline.Token) ?? throw new IOException("no response");
            return JsonSerializer.Deserialize(response, AttachSocketJson.Default.AttachSocketResponse)
                ?? throw new IOException("no response");
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw new IOException("timed out waiting for a response", e);
        }
    }
}
