using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>One copy from or to a container. The engine reads and writes the files.</summary>
internal sealed class DockerCopy(EngineClient engine, string containerId, TaskChannel channel, TimeProvider time)
{
    private const string UnknownOwners =
        "replaced files now belong to root, because the node's daemon cannot see their owners\n";

    // Bits of Go's FileMode.
    private const uint DirectoryBit = 1u << 31;
    private const uint LinkBit = 1u << 27;
    private const uint SpecialBits = (1u << 26) | (1u << 25) | (1u << 24);

    public async Task<int> RunAsync(CopyStreamRequest request, CancellationToken ct)
    {
        await (request.IsUpload ? UploadAsync(request, ct) : DownloadAsync(request, ct));
        return 0;
    }

    private async Task DownloadAsync(CopyStreamRequest request, CancellationToken ct)
    {
        var path = request.FollowsLink ? (await FollowAsync(request.Path, ct)).Path : request.Path;
        await using var archive = await engine.OpenAsync(Route(path), ct);
        await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Ready), ct);
        var end = new ArchiveEnd();
        await channel.SendBulkAsync(archive, end.Add, ct);
        end.Require(); // the engine ends its response normally even if it fails halfway
        await channel.SendAsync(TaskFrame.Of(TaskFrameKind.End), ct);
    }

    private async Task UploadAsync(CopyStreamRequest request, CancellationToken ct)
    {
        var (path, found) = await FollowAsync(request.Path, ct);
        var plan = request.SourceName.Length == 0
            ? CopyPlan.ForArchive(path, found)
            : CopyPlan.For(request.SourceName, request.SourceIsDirectory, path, found);
        // Unless the client sets the owners, a replaced file keeps its owner. The engine would give it to root.
        var clientSetsOwners = request.KeepsOwners || request.SourceName.Length == 0; // cp -a, or a tar archive
        var keepsOldOwners = !clientSetsOwners && found != PathKind.Missing;
        var owners = keepsOldOwners ? await FindOwnersAsync(ct) : null;
        using var exchange = await EngineExchange.SendAsync(
            engine, HttpMethod.Put, $"{Route(plan.Directory)}&noOverwriteDirNonDir=true",
            ["Content-Type: application/x-tar", "Transfer-Encoding: chunked"], "", ct);
        await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Ready, plan.Name), ct);
        if (keepsOldOwners && owners is null)
            await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Stderr, UnknownOwners), ct);
        var filter = owners is null ? null : new OwnerFilter(name => owners.Find(Path.Join(plan.Directory, name)));
        await SendArchiveAsync(exchange, filter, plan.Directory, ct);
    }

    /// <summary>Reads the response while it sends, because the engine may abort the upload at any time.</summary>
    private async Task SendArchiveAsync(
        EngineExchange exchange, OwnerFilter? filter, string directory, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var sending = SendChunksAsync(exchange.Stream, filter, lifetime.Token);
        try
        {
            var response = exchange.ReadStatusAsync(lifetime.Token);
            var first = await Task.WhenAny(response, sending);
            // A TaskAccessException means a bad archive. For any other send failure, the response has the reason.
            if (first == sending && sending.Exception?.InnerException is TaskAccessException)
                await sending;
            var status = await response;
            if (status == HttpStatusCode.NotFound)
                throw CopyPlan.MissingDirectory(directory);
            if (status != HttpStatusCode.OK)
                throw await exchange.ReadErrorResponseAsync(status, ct);
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(sending);
        }
    }

    /// <returns>null if the daemon cannot see the container's files</returns>
    private async Task<ContainerOwners?> FindOwnersAsync(CancellationToken ct) =>
        (await engine.FindContainerAsync(containerId, ct))?.State is { Running: true } state
        && DockerTaskAccess.ProcessOf(containerId, (int)state.Pid) is { } process
        && Directory.Exists($"/proc/{process.Pid}/root")
            ? new ContainerOwners(process.Pid)
            : null;

    /// <summary>The last chunk is sent only after the client's end frame, so the engine notices truncation.</summary>
    private async Task SendChunksAsync(NetworkStream body, OwnerFilter? filter, CancellationToken ct)
    {
        var (separator, end) = ("", new ArchiveEnd());
        while (await channel.ReceiveAsync(ct) is { Kind: TaskFrameKind.Data, Payload: var payload })
        {
            var data = filter?.Transform(payload.Span) ?? payload;
            if (data.IsEmpty)
                continue;
            end.Add(data.Span);
            await body.WriteAsync(Encoding.ASCII.GetBytes($"{separator}{data.Length:x}\r\n"), ct);
            await body.WriteAsync(data, ct);
            separator = "\r\n";
        }
        end.Require(); // the engine accepts an archive that is cut between two entries
        await body.WriteAsync(Encoding.ASCII.GetBytes($"{separator}0\r\n\r\n"), ct);
    }

    /// <summary>The engine resolves a link completely, within the container's root.</summary>
    private async Task<(string Path, PathKind Kind)> FollowAsync(string path, CancellationToken ct)
    {
        var (kind, target) = await StatAsync(path, ct);
        return kind == PathKind.Link ? (target, (await StatAsync(target, ct)).Kind) : (path, kind);
    }

    private async Task<(PathKind Kind, string LinkTarget)> StatAsync(string path, CancellationToken ct)
    {
        using var exchange = await EngineExchange.SendAsync(engine, HttpMethod.Head, Route(path), [], "", ct);
        var status = await exchange.ReadStatusInTimeAsync(time, ct);
        if (status == HttpStatusCode.NotFound)
            return (PathKind.Missing, "");
        if (status != HttpStatusCode.OK)
            throw RuntimeException.Rejected(
                $"the Docker engine cannot examine {path} (status {(int)status}): is a part of it not a directory?");
        try
        {
            var encoded = exchange.Header("X-Docker-Container-Path-Stat") ?? "";
            using var stat = JsonDocument.Parse(Convert.FromBase64String(encoded));
            var mode = stat.RootElement.GetProperty("mode").GetUInt32();
            var kind = mode switch
            {
                _ when (mode & LinkBit) != 0 => PathKind.Link,
                _ when (mode & DirectoryBit) != 0 => PathKind.Directory,
                _ when (mode & SpecialBits) != 0 => PathKind.Special,
                _ => PathKind.File,
            };
            return (kind, stat.RootElement.GetProperty("linkTarget").GetString() ?? "");
        }
        catch (Exception e) when (e is FormatException or JsonException or KeyNotFoundException
            or InvalidOperationException)
        {
            throw EngineFailures.Unparsable(engine.Endpoint, e);
        }
    }

    private string Route(string path) => $"containers/{containerId}/archive?path={Uri.EscapeDataString(path)}";
}
