using System.Formats.Tar;
using System.Net;
using System.Security.Cryptography;
using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Responds to an <see cref="ImageFilesStreamRequest"/>. An engine shows an image's files only through a
/// container, so each image gets one that never starts.</summary>
internal sealed class ImageFileComparison(EngineClient client, TimeProvider time, ImageStore? images)
{
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(50);

    /// <returns>null if an image cannot be read</returns>
    public async Task<ImageFilesReport?> RunAsync(ImageFilesStreamRequest request, CancellationToken ct)
    {
        try
        {
            return await DifferAsync(request, ct) is { } differ ? new() { HasOtherFiles = differ } : null;
        }
        catch (Exception e) when (e is RuntimeException or IOException or InvalidDataException)
        {
            return null;
        }
    }

    private async Task<bool?> DifferAsync(ImageFilesStreamRequest request, CancellationToken ct)
    {
        var container = new ContainerSpec { Image = request.Image };
        var task = new RuntimeTask(default, default, default, request.ServiceId, "", "", container)
        {
            Namespace = request.Namespace, Pull = request.Pull, RegistryAuth = request.RegistryAuth,
        };
        var fetcher = new ImageFetcher(client, time, images);
        await fetcher.RefreshAsync(task, ct);
        if (await client.FindImageAsync(await fetcher.FetchAsync(task, ct), ct) is not { ID: var id })
            return null;
        // The image that filled the volume may be gone. The newest task that has used the volume stands in for it.
        var users = await client.QueryContainersAsync(
            new() { All = true, Filters = Filters.Of(("volume", [request.Volume]), ("label", [LabelNames.TaskId])) },
            ct);
        string[] accepted = [request.Owner.ImageId, .. users.Take(1).Select(user => user.ImageID)];
        if (accepted.Contains(id) || await FilesOfAsync(id, request, ct) is not { Count: > 0 } files)
            return false;
        foreach (var earlier in accepted.Where(one => one.Length > 0))
            if (await client.FindImageAsync(earlier, ct) is not null)
                return !files.SetEquals(await FilesOfAsync(earlier, request, ct));
        return null;
    }

    /// <returns>the path and digest of each file with content that no inner mount hides</returns>
    private async Task<HashSet<string>> FilesOfAsync(
        string image, ImageFilesStreamRequest request, CancellationToken ct)
    {
        var body = new Engine.CreateContainerParameters
        {
            Image = image, Entrypoint = ["/never-started"], HostConfig = new() { NetworkMode = "none" },
        };
        // A cancellation of the creation or of the removal would leave the container behind.
        var created = await client.RequestAsync(
            (docker, token) => docker.Containers.CreateContainerAsync(body, token), ChangeTimeout,
            CancellationToken.None);
        try
        {
            var path = request.Owner.Path;
            await using var archive = await client.OpenAsync(
                $"containers/{created.ID}/archive?path={Uri.EscapeDataString($"{path}/.")}", ct);
            return await DigestsAsync(archive, path, request.Targets, ct);
        }
        catch (RuntimeException e) when (e.Status() == HttpStatusCode.NotFound)
        {
            return [];
        }
        finally
        {
            var options = new Engine.ContainerRemoveParameters { RemoveVolumes = true };
            await client.RequestUnlessMissingAsync(
                (docker, token) => docker.Containers.RemoveContainerAsync(created.ID, options, token), ChangeTimeout,
                CancellationToken.None);
        }
    }

    private static async Task<HashSet<string>> DigestsAsync(
        Stream archive, string directory, ImmutableArray<string> targets, CancellationToken ct)
    {
        var inner = targets.Select(MountSources.Normalize)
            .Where(target => target != directory && MountSources.IsWithin(target, directory)).ToList();
        var files = new HashSet<string>(StringComparer.Ordinal);
        await using var reader = new TarReader(archive, leaveOpen: true);
        while (await reader.GetNextEntryAsync(copyData: false, ct) is { } entry)
            if (entry is { Length: > 0, DataStream: { } data }
                && MountSources.Normalize($"{directory}/{entry.Name}") is var path
                && !inner.Exists(target => MountSources.IsWithin(path, target)))
                files.Add($"{Convert.ToHexString(await SHA256.HashDataAsync(data, ct))} {path}");
        return files;
    }
}
