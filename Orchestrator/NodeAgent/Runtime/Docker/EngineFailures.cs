using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Docker.DotNet;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal static class EngineFailures
{
    private const int MaxMessageChars = 2000;

    /// <summary>Error texts of transient failures, which are not the task's fault: the engine has lost containerd or is
    /// shutting down, or the network driver is starting or requests a retry.</summary>
    private static readonly ImmutableArray<string> TransientMarkers =
    [
        "containerd.sock", "code = Unavailable", ": unavailable", "transport is closing", "is shutting down",
        "plugins/swarmnet.sock", "swarmnet: try again",
    ];

    /// <summary>The HTTP status of the engine's error; null if the engine did not respond.</summary>
    public static HttpStatusCode? Status(this RuntimeException failure) =>
        (failure.InnerException as DockerApiException)?.StatusCode;

    public static RuntimeException FromApiError(DockerApiException error)
    {
        var message = MessageOf(error);
        return new RuntimeException(Classify(error, message), message, error);
    }

    /// <summary>The engine has no error code for a bind source that it cannot mount, but names the path.</summary>
    public static string? RejectedPath(RuntimeException failure, IEnumerable<Mount> mounts) =>
        mounts.Select(MountPaths.HostPathOf).OfType<string>()
            .Where(path => failure.Failure == RuntimeFailure.Rejected
                && failure.Message.Contains(path, StringComparison.Ordinal))
            .MaxBy(path => path.Length);

    public static RuntimeException TimedOut(string endpoint, TimeSpan waited) => new(
        RuntimeFailure.Unavailable,
        $"the Docker engine at {endpoint} did not respond within {waited.TotalSeconds:0.#} s: it is "
        + "hung or overloaded");

    public static RuntimeException Unparsable(string endpoint, Exception? e) => new(
        RuntimeFailure.Unavailable,
        $"cannot parse the response of the Docker engine at {endpoint}: {e?.Message ?? "it is empty"}", e);

    public static RuntimeException Unreachable(string endpoint, Exception e) =>
        new(RuntimeFailure.Unavailable, Reason(endpoint, e), e);

    private static string Reason(string endpoint, Exception e) => FindSocketError(e) switch
    {
        SocketError.AccessDenied =>
            $"permission denied for the Docker engine's socket {endpoint}: run as root or join the socket's group",
        SocketError.ConnectionRefused => $"no Docker engine is listening at {endpoint}: it is stopped or starting",
        SocketError.AddressNotAvailable => $"there is no Docker engine at {endpoint}: the socket does not exist",
        _ => $"the connection to the Docker engine at {endpoint} failed: {e.GetBaseException().Message}",
    };

    private static SocketError? FindSocketError(Exception? e)
    {
        for (; e is not null; e = e.InnerException)
            if (e is SocketException socket)
                return socket.SocketErrorCode;
        return null;
    }

    private static RuntimeFailure Classify(DockerApiException error, string message) => error switch
    {
        DockerContainerNotFoundException => RuntimeFailure.NotFound,
        { StatusCode: HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests } =>
            RuntimeFailure.Unavailable,
        { StatusCode: >= HttpStatusCode.InternalServerError }
            when TransientMarkers.Any(marker => message.Contains(marker, StringComparison.OrdinalIgnoreCase)) =>
            RuntimeFailure.Unavailable,
        _ => RuntimeFailure.Rejected,
    };

    private static string MessageOf(DockerApiException error)
    {
        var text = (ParsedMessage(error.ResponseBody ?? "") ?? error.ResponseBody ?? "").Trim();
        return text.Length == 0
            ? $"the Docker engine responded with status {(int)error.StatusCode} and no error message"
            : text[..Math.Min(text.Length, MaxMessageChars)];
    }

    /// <returns>null for plain text, which old engines and proxies send</returns>
    private static string? ParsedMessage(string body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            return json.RootElement.GetProperty("message").GetString();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            return null;
        }
    }
}
