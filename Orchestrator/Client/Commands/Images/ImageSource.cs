using System.IO.Compression;
using System.Runtime.InteropServices;
using Orchestrator.Core.Images;

namespace Orchestrator.Client.Commands.Images;

/// <summary>An open archive, and the images to push from it by their <c>name:tag</c>.</summary>
internal sealed record ImageSource(Stream Archive, IReadOnlyList<KeyValuePair<string, ArchivedImage>> Images)
    : IDisposable
{
    /// <summary>ENOSPC, and Linux's EDQUOT.</summary>
    private const int NoSpace = 28, QuotaExceeded = 122;

    public void Dispose() => Archive.Dispose();

    public static string TagOf(string image) => ImageName.TryParse(image, out var name) && name.Digest.Length == 0
        ? PushedReference.TagOf(name)
        : throw CliException.Usage(
            $"\"{image}\" is not a valid image name", null,
            "Use a lowercase NAME[:TAG] without a digest. To name an image: docker tag ID NAME:TAG");

    public static Task<ImageSource> FromEngineAsync(Invocation cli, string tag, CancellationToken ct) => ReadAsync(
        $"the output of docker save {tag}",
        () => SpoolAsync(cli, async file =>
        {
            if (await cli.Context.RunDocker(new(["save", tag]), file, ct) != 0)
                throw new CliException(
                    ExitCode.Failed, $"cannot read {tag} from the local Docker engine", null,
                    "Check the name with docker images, or push an archive with --input FILE.");
        }),
        images => [new(tag, Preferred(images))]);

    /// <param name="path">"-" for standard input</param>
    /// <param name="tags">empty for all named images</param>
    public static Task<ImageSource> FromArchiveAsync(
        Invocation cli, string path, IReadOnlyList<string> tags, CancellationToken ct) => ReadAsync(
        path == "-" ? "the standard input" : path, () => OpenAsync(cli, path, ct), images => Select(images, tags));

    private static async Task<ImageSource> ReadAsync(
        string origin, Func<Task<Stream>> open,
        Func<ImmutableArray<ArchivedImage>, List<KeyValuePair<string, ArchivedImage>>> select)
    {
        Stream? archive = null;
        try
        {
            archive = await open();
            var source = new ImageSource(archive, select(ImageArchive.Read(archive)));
            archive = null;
            return source;
        }
        catch (InvalidDataException e)
        {
            throw new CliException(ExitCode.Failed, $"{origin} is not a usable image archive: {e.Message}");
        }
        catch (IOException e) when (e.HResult is NoSpace or QuotaExceeded)
        {
            throw new CliException(ExitCode.Failed, $"cannot store a temporary copy of {origin}: {e.Message}", null,
                "Set TMPDIR to a directory with space for the uncompressed images.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException(ExitCode.Failed, $"cannot read {origin}: {e.Message}");
        }
        finally
        {
            if (archive is not null)
                await archive.DisposeAsync();
        }
    }

    /// <summary>Returns a seekable, uncompressed stream, because the manifest can be anywhere in the archive.</summary>
    private static async Task<Stream> OpenAsync(Invocation cli, string path, CancellationToken ct)
    {
        var input = path == "-"
            ? cli.Context.OpenInput()
            : cli.Context.OpenFile(Path.GetFullPath(path, cli.Context.Folder));
        if (!input.CanSeek)
        {
            await using var piped = input;
            input = await SpoolAsync(cli, file => piped.CopyToAsync(file, ct));
        }
        input.Position = 0;
        var isGzip = input.ReadByte() == 0x1f && input.ReadByte() == 0x8b;
        input.Position = 0;
        if (!isGzip)
            return input;
        await using var gzip = new GZipStream(input, CompressionMode.Decompress);
        return await SpoolAsync(cli, file => gzip.CopyToAsync(file, ct));
    }

    private static async Task<Stream> SpoolAsync(Invocation cli, Func<Stream, Task> fill)
    {
        var file = cli.Context.CreateScratchFile();
        try
        {
            await fill(file);
            return file;
        }
        catch
        {
            await file.DisposeAsync();
            throw;
        }
    }

    private static List<KeyValuePair<string, ArchivedImage>> Select(
        ImmutableArray<ArchivedImage> images, IReadOnlyList<string> tags)
    {
        var named = images
            .SelectMany(image => image.Names, (image, text) => (Image: image, Text: text))
            .Where(pair => ImageName.TryParse(pair.Text, out var name) && name.Digest.Length == 0)
            .ToLookup(pair => TagOf(pair.Text), pair => pair.Image);
        if (named.Count == 0)
            return tags.Count > 0 && images.DistinctBy(image => image.Config.Platform).Count() == images.Length
                ? [.. tags.Select(tag => KeyValuePair.Create(tag, Preferred(images)))]
                : throw CliException.Usage(
                    "the archive has no image names", null,
                    "Save the images by name, or name a single image: swarmnet image push --input FILE NAME:TAG");
        if (tags.FirstOrDefault(tag => !named.Contains(tag)) is { } missing)
            throw new CliException(
                ExitCode.NotFound, $"the archive has no image {missing}", null,
                $"It has: {string.Join(", ", named.Select(group => group.Key))}");
        return
        [
            .. named.Where(group => tags.Count == 0 || tags.Contains(group.Key))
                .Select(group => KeyValuePair.Create(group.Key, Preferred([.. group]))),
        ];
    }

    /// <summary>Only one platform is pushed per tag: this host's architecture if present, else the first.</summary>
    private static ArchivedImage Preferred(ImmutableArray<ArchivedImage> images)
    {
        var hostArch = RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "arm64" : "amd64";
        return images.FirstOrDefault(image => image.Config.Platform.Architecture == hostArch) ?? images[0];
    }
}
