using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Networks.DockerPlugin;

/// <summary>
/// What the helper asks the daemon when a container that is no task joins a network, or leaves: one line of JSON over
/// the daemon's socket, answered by a <see cref="GuestAnswer"/>. One of <see cref="Join"/> and <see cref="Leave"/> is
/// set.
/// </summary>
/// <param name="Join">the engine's id of the container's end of the network</param>
/// <param name="Leave">the same when it is over; also said of tasks, and not said again when the daemon is away</param>
/// <param name="Network">the engine's id of the network to join</param>
public sealed record GuestQuestion(string Join = "", string Leave = "", string Network = "")
{
    /// <summary>Longest line of question or answer, in bytes.</summary>
    public const int LongestLine = 64 * 1024;
}

/// <param name="Attachment">text of an <see cref="Attachment"/></param>
/// <param name="Error">why it may not join, for the user of the engine</param>
public sealed record GuestAnswer(string Attachment = "", string Error = "")
{
    /// <summary>On a network that is for tasks only.</summary>
    public const string NotAttachable =
        "only service tasks can join this network; create the network with --attachable to allow other containers";
}

[JsonSerializable(typeof(GuestQuestion))]
[JsonSerializable(typeof(GuestAnswer))]
public sealed partial class GuestJson : JsonSerializerContext;

/// <summary>Asks the daemon on behalf of containers that are no tasks.</summary>
/// <param name="socket">path of the daemon's socket</param>
/// <param name="work">takes what the engine need not wait for: it stops no container meanwhile</param>
internal sealed class PluginGuests(string socket, HelperWork work, TimeProvider time)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <exception cref="PluginException">it may not join, or the daemon does not answer</exception>
    internal async Task<Attachment> JoinAsync(string endpoint, string network, CancellationToken ct)
    {
        GuestAnswer answer;
        try
        {
            answer = await AskAsync(new GuestQuestion(Join: endpoint, Network: network), ct);
        }
        catch (Exception e) when (e is IOException or SocketException or JsonException)
        {
            throw new PluginException(
                "the swarmnet daemon, which assigns this network's addresses, is not responding: start it (systemctl "
                + "start swarmnet) and try again", e);
        }

        // The engine stores the text. The driver's name in it tells the daemon which containers to start again.
        if (answer.Error.Length > 0)
            throw new PluginException($"swarmnet: {answer.Error}");
        return Attachment.Parse(answer.Attachment)
            ?? throw new PluginException(
                $"the swarmnet daemon returned '{answer.Attachment}', which is not a valid address");
    }

    /// <summary>Nobody minds when the daemon is away: it looks at what is there when it starts.</summary>
    internal void Leave(string endpoint) => work.Begin(LeaveAsync(endpoint));

    private async Task LeaveAsync(string endpoint)
    {
        try
        {
            await AskAsync(new GuestQuestion(Leave: endpoint), CancellationToken.None);
        }
        catch (Exception e) when (e is IOException or SocketException or JsonException)
        {
        }
    }

    private async Task<GuestAnswer> AskAsync(GuestQuestion question, CancellationToken ct)
    {
        using var patience = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, patience.Token);
        using var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await connection.ConnectAsync(new UnixDomainSocketEndPoint(socket), either.Token);
            await using var stream = new NetworkStream(connection);
            var asked = JsonSerializer.SerializeToUtf8Bytes(question, GuestJson.Default.GuestQuestion);
            await stream.WriteAsync((byte[])[.. asked, (byte)'\n'], either.Token);
            using var reader = new StreamReader(stream);
            var answer = await reader.ReadLineAsync(either.Token) ?? throw new IOException("no response");
            return JsonSerializer.Deserialize(answer, GuestJson.Default.GuestAnswer)
                ?? throw new IOException("no response");
        }
        catch (OperationCanceledException e) when (!ct.IsCancellationRequested)
        {
            throw new IOException("timed out waiting for a response", e);
        }
    }
}
