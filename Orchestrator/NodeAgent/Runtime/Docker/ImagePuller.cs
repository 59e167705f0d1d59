using Docker.DotNet.Models;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Pulls images. A pull does not time out while the engine keeps sending messages.</summary>
internal sealed class ImagePuller(EngineClient client, TimeProvider time)
{
    private const string AuthHeader = "X-Registry-Auth";

    /// <summary>Without a message for this long, the engine is pinged: some unpack large layers silently.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Consecutive <see cref="IdleTimeout"/> periods after which the pull counts as stalled.</summary>
    private const int MaxIdlePeriods = 15;

    /// <param name="onProgress">called for each report that differs from the last one. The containerd image store
    /// repeats its last report while a download is stalled; <see cref="PullFallback"/> detects that stall</param>
    /// <returns>the registry's error; empty on success</returns>
    /// <exception cref="RuntimeException">Unavailable: the engine does not respond, or the pull has stalled</exception>
    public async Task<string> PullAsync(string image, string registryAuth, Action onProgress, CancellationToken ct)
    {
        if (!ImageName.TryParse(image, out var name))
            return "invalid image name";
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var idle = new Signal(time);
        await using var timer = time.CreateTimer(_ => idle.Set(), null, IdleTimeout, Timeout.InfiniteTimeSpan);
        var (error, idlePeriods) = ("", 0);
        var reports = new Dictionary<string, (string?, long?)>(StringComparer.Ordinal);
        var progress = new SyncProgress<JSONMessage>(message =>
        {
            var report = (message.Status, message.Progress?.Current);
            if (!reports.TryGetValue(message.ID ?? "", out var last) || last != report)
                onProgress();
            reports[message.ID ?? ""] = report;
            idlePeriods = 0; // any message shows that the engine is still working on the pull
            timer.Change(IdleTimeout, Timeout.InfiniteTimeSpan);
            error = message.Error?.Message ?? error; // errors can arrive after a success status
        });
        var pull = SendPullAsync(name, registryAuth, progress, stop.Token);
        try
        {
            while (await Task.WhenAny(pull, idle.WaitAsync(stop.Token)) != pull)
            {
                if (++idlePeriods > MaxIdlePeriods)
                    throw RuntimeException.Unavailable(
                        $"the pull of {image} has stalled: no progress "
                        + $"for {IdleTimeout.TotalMinutes * idlePeriods:0} minutes");
                await client.RequestAsync((docker, token) => docker.System.PingAsync(token), ct);
                timer.Change(IdleTimeout, Timeout.InfiniteTimeSpan);
            }
            await pull;
            return error;
        }
        catch (RuntimeException e) when (e.Failure is RuntimeFailure.Rejected or RuntimeFailure.NotFound)
        {
            return e.Message;
        }
        finally
        {
            await stop.CancelAndWaitAsync(pull);
        }
    }

    private Task SendPullAsync(
        ImageName image, string registryAuth, SyncProgress<JSONMessage> progress, CancellationToken ct)
    {
        // Always pass a tag: otherwise the engine pulls all tags.
        var parameters = new ImagesCreateParameters { FromImage = image.Name, Tag = image.Reference };
        var headers = new Dictionary<string, string>();
        if (registryAuth.Length > 0)
            headers[AuthHeader] = registryAuth;
        return client.RequestAsync(
            (docker, token) => docker.Images.CreateImageAsync(parameters, null, headers, progress, token),
            Timeout.InfiniteTimeSpan,
            ct);
    }
}
