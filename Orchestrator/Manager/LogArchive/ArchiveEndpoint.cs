using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;

namespace Orchestrator.Manager.LogArchive;

/// <summary>Serves the archive's routes on the cluster port. They need no leader.</summary>
internal static class ArchiveEndpoint
{
    private const int MaxInventoryBytes = 128 * 1024 * 1024;

    /// <summary>For the names of a source together, which stay in memory.</summary>
    private const int MaxNameChars = 2048;

    /// <param name="archive">returns null until this manager has started</param>
    /// <param name="isManager">whether a node with a manager's certificate is still a manager</param>
    public static void Map(
        IEndpointRouteBuilder routes, StateStore store, Func<ArchiveStore?> archive, Func<PeerIdentity, bool> isManager)
    {
        routes.MapPost(
            ClusterPaths.Archive, http => ServeAsync(http, archive(), ready => StoreAsync(http, ready, store)))
            .Requires(Verb.Create, "log");
        routes.MapPost(
            ClusterPaths.ArchiveCopy, http => ServeAsync(http, archive(), ready => CopyAsync(http, ready, isManager)))
            .Requires(Verb.Read, "log");
    }

    /// <summary>A node may write only its own sources. Their services cannot be checked, as they may be gone.</summary>
    public static bool IsValid(ArchiveBlock block, NodeId node) => block is { Source: { Group: var group } source }
        && source.NodeId == node.Value && source.Id.StartsWith($"{node.Value}/", StringComparison.Ordinal)
        && (group.IsAudit ? group == new ArchiveGroup { Kind = group.Kind, Name = node.Value }
            : group.Kind is ArchiveKind.Output or ArchiveKind.Requests)
        && block.First >= 0 && block.End > block.First && block.End - block.First <= block.RawBytes
        && block.From <= block.To
        && block is { RawBytes: > 0 and <= ArchiveBlock.MaxRawBytes, Data.Length: <= ArchiveBlock.MaxRawBytes }
        && source.Id.Length + source.Hostname.Length + source.ServiceId.Length + source.TaskId.Length
            + source.Container.Length + group.Namespace.Length + group.Stack.Length + group.Name.Length <= MaxNameChars;

    private static async Task ServeAsync(HttpContext http, ArchiveStore? archive, Func<ArchiveStore, Task> serve)
    {
        try
        {
            await serve(archive ?? throw Unavailable("this manager is not ready yet"));
        }
        catch (IOException e) when (e is not BadHttpRequestException && !http.RequestAborted.IsCancellationRequested)
        {
            throw Unavailable(e.Message);
        }
    }

    private static async Task StoreAsync(HttpContext http, ArchiveStore archive, StateStore store)
    {
        var (node, ct) = (ClusterCall.PeerOf(http).NodeId, http.RequestAborted);
        if (store.Current.Node(node) is null)
            throw new RejectedException(StatusCodes.Status403Forbidden, "this manager does not know the node");
        var batch = await ClusterCall.ReadAsync<ArchiveBatch>(http, ArchiveBatch.MaxBytes, ct);
        // Refusing the batch would hold up all later ones. A reader reports the numbers that are missing.
        var receipt = await archive.AppendAsync(
            [.. batch.Blocks.Where(block => IsValid(block, node))], areCopies: false, ct);
        await ClusterCall.WriteAsync(http, receipt, ct);
    }

    private static async Task CopyAsync(HttpContext http, ArchiveStore archive, Func<PeerIdentity, bool> isManager)
    {
        if (!isManager(ClusterCall.PeerOf(http)))
            throw new RejectedException(StatusCodes.Status403Forbidden, "only managers may copy the log archive");
        var ct = http.RequestAborted;
        var held = await ClusterCall.ReadAsync<ArchiveInventory>(http, MaxInventoryBytes, ct);
        var missing = ArchiveCopy.Missing(await archive.ReadIndexAsync(ct), archive.Files, held);
        await ClusterCall.WriteAsync(http, missing, ct);
        if (archive.IsOnlyCopy)
            archive.IsOnlyCopy = archive.IsTransferring = missing.HasMore;
    }

    private static RejectedException Unavailable(string why) => new(StatusCodes.Status503ServiceUnavailable, why);
}
