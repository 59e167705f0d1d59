using Microsoft.Extensions.Logging;
using Orchestrator.Core.Logging;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Runtime.Docker;
using Orchestrator.NodeAgent.Streams;
using Orchestrator.NodeAgent.Tasks;

namespace Orchestrator.NodeAgent.Images;

/// <summary>Serves the managers' requests for this node's images.</summary>
/// <param name="refresh">makes the node measure its disks and describe itself again</param>
internal sealed partial class ImageAgent(AgentContext agent, NodeStorage storage, RunnerTable runners, Action refresh)
    : IDisposable
{
    private readonly ILogger _log = agent.Loggers.For("Agents.Images.ImageAgent");

    /// <summary>An export needs disk space for a whole image, so only one runs at a time.</summary>
    private readonly SemaphoreSlim _export = new(1);

    public StreamHandler? For(ImageStreamRequest request) =>
        storage.Images is { } images && Enum.IsDefined(request.Operation)
            ? (stream, ct) => ServeAsync(images, request, stream, ct)
            : null;

    public void Dispose() => _export.Dispose();

    private async Task ServeAsync(
        ImageStore images, ImageStreamRequest request, NodeStream stream, CancellationToken ct)
    {
        using var deadline = new Deadline(TimeSpan.FromHours(1), agent.Clock, ct);
        if (request.Operation == ImageOperation.Export)
            await ExportAsync(images, request, stream, deadline.Token);
        else
            await ReplyAsync(stream, () => RunAsync(images, request, stream, deadline.Token), ct);
    }

    private static async Task ReplyAsync(NodeStream stream, Func<Task<ImageReply>> run, CancellationToken ct)
    {
        ImageReply reply;
        try
        {
            reply = await run();
        }
        catch (EndOfStreamException)
        {
            reply = new ImageReply { Error = "the transfer ended before the image was complete" };
        }
        catch (Exception e) when (e is RuntimeException or InvalidDataException or IOException)
        {
            reply = new ImageReply { Error = e.Message };
        }
        await FrameStream.WriteFrameAsync(stream, reply, ct);
    }

    private async Task<ImageReply> RunAsync(
        ImageStore images, ImageStreamRequest request, NodeStream stream, CancellationToken ct)
    {
        switch (request.Operation)
        {
            case ImageOperation.Probe: // counts the layers that a transfer to this node can omit
                // PeerTag is the local tag of a registry image that the nodes copy to each other.
                var localName = request.PeerTag.Length > 0 ? request.PeerTag : request.Image;
                return new()
                {
                    PresentLayers = await images.CountPresentLayersAsync(localName, request.Layers, ct),
                    HasImage = await images.HasPushedAsync(localName, ct),
                    HasContent = await images.HasContentAsync(localName, request.MayUseAnyContent, ct),
                };
            case ImageOperation.Import:
                if (!await images.ImportAsync(request, stream, HasSpace, ct))
                    return new ImageReply { Error = "the engine needs all layers", NeedsAllLayers = true };
                LogReceived(request.Image);
                RetryWaitingTasks();
                refresh();
                return new ImageReply();
            case ImageOperation.Reject: // makes the tasks that wait for the image fail
                images.Reject(request);
                RetryWaitingTasks();
                return new ImageReply();
            case ImageOperation.Untag:
                await images.UntagAsync(request.Image, ct);
                return new ImageReply();
            default: // Prune, or Collect (garbage collection)
                return await PruneAsync(images, request, stream, ct);
        }

        bool HasSpace(long bytes) => images.Directories.All(directory => storage.Disks.HasSpace(directory, bytes));
    }

    private async Task<ImageReply> PruneAsync(
        ImageStore images, ImageStreamRequest request, NodeStream stream, CancellationToken ct)
    {
        var needed = await FrameStream.ReadFrameAsync<NeededImages>(stream, FrameLimits.FromManager, ct)
            ?? throw new EndOfStreamException();
        var reply = await images.PruneAsync(
            needed.Images.Concat(runners.Records().SelectMany(task => task.Assignment.Template.AllImages())),
            request.MinAge, ShouldRemove, ct);
        foreach (var image in reply.Removed)
            LogRemoved(image);
        refresh();
        return reply;

        // Garbage collection removes images only under disk pressure, or if too many were pushed to this node.
        bool ShouldRemove(bool isPushed) => request.Operation == ImageOperation.Prune
            || storage.Disks.Measure().Pressure.Length > 0
            || (isPushed && images.Pushed.Length > PushedImage.CollectAbove);
    }

    private async Task ExportAsync(
        ImageStore images, ImageStreamRequest request, NodeStream stream, CancellationToken ct)
    {
        var directory = agent.Options.DataDirectory;
        FileStream? tempFile = null;
        ImageExport? export = null;
        using var permit = await _export.AcquireAsync(ct);
        try
        {
            await ReplyAsync(stream, SaveAsync, ct);
            if (export is null
                || await FrameStream.ReadFrameAsync<ImageReply>(stream, ImageReply.MaxBytes, ct) is not { } receiver)
                return;
            foreach (var chunk in export.Encode(receiver.PresentLayers))
                await stream.WriteAsync(chunk, ct);
        }
        finally
        {
            if (tempFile is not null)
                await tempFile.DisposeAsync();
        }

        async Task<ImageReply> SaveAsync()
        {
            tempFile = ScratchFile.Create(directory);
            export = await images.ExportAsync(request, tempFile, RequireFreeSpace, ct);
            return new ImageReply { Layers = export.Layers };
        }

        // Filling this disk would stop the daemon. The engine's temporary copy may be on it too.
        void RequireFreeSpace(long size)
        {
            if (!storage.Disks.HasSpace(directory, 2 * size))
                throw new IOException($"{directory} has too little free space to export the image");
        }
    }

    private void RetryWaitingTasks()
    {
        foreach (var runner in runners.All().Where(runner => runner.View.Task.Status.State <= TaskState.Preparing))
            runner.Retry();
    }

    [LoggerMessage(LogLevel.Information, "received the image {Image}")]
    private partial void LogReceived(string image);

    [LoggerMessage(LogLevel.Information, "removed the unneeded image {Image}")]
    private partial void LogRemoved(string image);
}
