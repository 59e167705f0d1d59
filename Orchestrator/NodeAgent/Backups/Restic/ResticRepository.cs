using System.Text.Json;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>
/// Runs restic commands on the snapshots of one volume, and throws <see cref="ResticException"/> on failure. A precopy
/// is a first backup pass while the tasks still run. It shortens the final pass, for which they are stopped.
/// </summary>
internal sealed class ResticRepository(ResticProcess restic, ResticStreamRequest request, TimeProvider time)
{
    /// <summary>Only the newest snapshots are listed.</summary>
    private const int MaxSnapshots = 5000;

    /// <summary>Limits the tags of all listed snapshots, so that the list fits in one frame to the manager.</summary>
    private const int MaxTagBytes = ResticStreamRequest.MaxFrameBytes * 3 / 4;

    private const string CannotReadSafely =
        "files cannot be read safely while tasks run, which needs Linux 5.10, nsenter and the right to mount";

    private static readonly Version MinVersion = new(0, 14);
    private static readonly Version SparseVersion = new(0, 15);

    /// <summary>A separate host name hides a precopy from <c>restic restore latest --host</c>.</summary>
    private string PrecopyHost => $"{request.Host}@precopy";

    /// <summary>Only backups require the minimum version: a restore is worth trying with any version.</summary>
    public async Task<ResticResult> CheckVersionAsync(CancellationToken ct)
    {
        var version = await VersionAsync(ct);
        return version >= MinVersion ? new ResticResult() : throw new ResticException(
            (version is null ? "restic does not report its version" : $"restic {version} is too old")
            + $": install version {MinVersion} or newer from https://restic.net");
    }

    public async Task<ResticResult> PrepareAsync(CancellationToken ct)
    {
        await CheckVersionAsync(ct);
        return await ListAsync(creates: !request.RequiresRepository, ct);
    }

    public async Task<ResticResult> ListAsync(bool creates, CancellationToken ct)
    {
        var (result, location) = (await OpenAsync(creates, ct), request.Access.Location);
        var isRemote = location.StartsWith('/')
            && await Task.Run(() => new DriveInfo(location).DriveType == DriveType.Network, ct).WaitAsync(ct);
        return result with { IsOnNetworkStorage = isRemote };
    }

    public Task<ResticResult> AddKeyAsync(CancellationToken ct) =>
        new ResticKeys(restic).AddAsync(request.Access.NewPassword, ct);

    private async Task<ResticResult> OpenAsync(bool creates, CancellationToken ct)
    {
        var (exit, snapshots) = await SnapshotsAsync(request.Host, [ResticSnapshot.Tag], request.Snapshot, ct);
        if (!exit.IsRepositoryMissing)
        {
            exit.EnsureSuccess();
            return new ResticResult { Snapshots = snapshots };
        }
        if (!creates)
            throw new ResticException($"there is no repository at {request.Access.Location}")
            {
                IsRepositoryMissing = true,
            };
        await RunAsync(["init"], ct);
        return new ResticResult { IsNewRepository = true };
    }

    /// <param name="path">null for a volume. The directory of a host path may also be a file.</param>
    public async Task<ResticResult> BackUpAsync(string directory, CancellationToken ct, PathFiles? path = null)
    {
        var isPrecopy = request.Operation == ResticOperation.Precopy;
        var isLive = request.Operation == ResticOperation.BackUpLive; // the only pass, while the tasks keep running
        // A running task could redirect a root restic to host files with a symlink. This mount disables symlinks.
        using var mount = ConfinedMount.Create(directory, path?.Root);
        if (mount is null && Environment.IsPrivilegedProcess && (isPrecopy || isLive))
            return isPrecopy
                ? new ResticResult { Snapshot = request.Snapshot, Warning = $"no first pass: {CannotReadSafely}" }
                : throw new ResticException($"{CannotReadSafely}: use --consistency stop, or a dump command");
        var startedAt = time.GetUtcNow();
        // restic detects changes by timestamps, which a write to a mapped file may not update.
        if (isPrecopy)
            await Task.Run(() => VolumeFiles.Flush(directory), ct).WaitAsync(ct);
        if (request.RereadSince is { } since) // the final pass must not miss a write that followed the precopy
            await Task.Run(() => VolumeFiles.MarkChanged(directory, path?.Mounts ?? [], since, ct), ct);
        var vanished = isLive ? new VanishedFiles(directory, startedAt) : null;
        var (exit, result) = await RunBackupAsync(
            isPrecopy ? PrecopyHost : request.Host, await SourceArgumentsAsync(directory, ct),
            call => call with { Directory = Path.GetDirectoryName(directory)!, Mount = mount, DeletedFiles = vanished },
            ct);
        if (mount is not null && path is not null && !isPrecopy) // the confined mount hides those below it
            result = result with { Note = path.Note };
        // A nonzero exit code here means an incomplete snapshot, which is acceptable for a precopy.
        if (exit.Code == 0 || isPrecopy)
            return result with { StartedAt = startedAt };
        return isLive && !exit.HasReadErrors
            ? result with { Warning = "some files were deleted while they were backed up" }
            : await ForgetIncompleteAsync(result, $"some files could not be read. {exit.Message}", ct);
    }

    /// <summary>The directory is passed by name, because "." would lose its owner and mode.</summary>
    private async Task<string[]> SourceArgumentsAsync(string directory, CancellationToken ct)
    {
        var parent = request.Snapshot.Length > 0 ? $"--parent={request.Snapshot}" : "--force";
        var hasFiles = await Task.Run(() => VolumeFiles.HasFiles(directory), ct).WaitAsync(ct);
        string[] flags = hasFiles ? [parent] : [parent, $"--tag={ResticSnapshot.EmptyTag}"];
        return [.. flags, "--", Path.GetFileName(directory)];
    }

    private async Task<ResticResult> ForgetIncompleteAsync(ResticResult result, string error, CancellationToken ct)
    {
        try
        {
            await RunAsync(["forget", result.Snapshot], ct);
            return new ResticResult { Error = error };
        }
        catch (ResticException)
        {
            return result with { Error = $"{error}. Remove the incomplete snapshot: restic forget {result.Snapshot}" };
        }
    }

    /// <param name="write">writes the data; it must throw if the data is incomplete, to prevent a snapshot</param>
    public async Task<ResticResult> BackUpAsync(Func<Stream, CancellationToken, Task> write, CancellationToken ct)
    {
        var (exit, result) = await RunBackupAsync(
            request.Host, ["--stdin", $"--stdin-filename={request.FileName}", "--force"],
            call => call with { Write = write }, ct);
        exit.EnsureSuccess();
        return result;
    }

    /// <summary>Removes the precopy snapshots, and those that the request lists as expired.</summary>
    public async Task<ResticResult> PruneAsync(CancellationToken ct)
    {
        var (exit, precopies) = await SnapshotsAsync(PrecopyHost, request.Tags, "", ct);
        exit.EnsureSuccess();
        string[] ids = [.. precopies.Select(item => item.Id), .. request.Forget.Where(ResticOutput.IsSnapshotId)];
        if (ids.Length > 0)
            await RunAsync(["forget", "--cleanup-cache", "--prune", .. ids], ct);
        return new ResticResult();
    }

    /// <param name="directory">the target; if it is not empty, an earlier attempt has completed the restore</param>
    public async Task<ResticResult> RestoreAsync(string directory, CancellationToken ct)
    {
        if (Directory.EnumerateFileSystemEntries(directory).Any())
            return new ResticResult();
        var isPath = request.Volume?.Place is not null;
        var listing = new SnapshotListing { MayBeFile = isPath };
        var readListing = JsonLineReader(line =>
        {
            listing.Add(line);
            restic.Meter.Steps++;
        });
        (await restic.RunAsync(new(["ls", "--json", "--no-lock", request.Snapshot], readListing), ct)).EnsureSuccess();
        var root = listing.RequireRoot();
        restic.Meter.BytesTotal = listing.Bytes;
        var staging = $"{directory}.restoring";
        try
        {
            DurableFile.DeleteDirectory(staging);
            Directory.CreateDirectory(staging, DurableFile.OwnerOnlyDirectory);
            using var mount = ConfinedMount.Create(staging);
            string[] sparse = await VersionAsync(ct) >= SparseVersion ? ["--sparse"] : [];
            var call = new ResticCall(
                ["restore", "--no-lock", $"--target={staging}", .. sparse, request.Snapshot], DiscardAsync);
            (await restic.RunAsync(call with { OnBytesWritten = Measure, Mount = mount }, ct)).EnsureSuccess();
            var target = isPath ? Path.Join(directory, PathPlace.Content) : directory;
            await Task.Run(() => VolumeFiles.Publish(staging + root, target), ct);
        }
        finally
        {
            DurableFile.DeleteDirectory(staging);
        }
        return new ResticResult { Bytes = listing.Bytes };

        // Free space is checked during the restore, because the snapshot's size includes the holes of sparse files.
        void Measure(long written)
        {
            restic.Meter.BytesDone = Math.Clamp(written, restic.Meter.BytesDone, listing.Bytes);
            if (ResticProcess.IsAlmostFull(directory))
                throw new ResticException("the disk is almost full, and the snapshot holds "
                    + $"{Amounts.OfBytes(listing.Bytes)}: free some space, or choose another node");
        }
    }

    public async Task<ResticResult> RestoreAsync(Func<Stream, CancellationToken, Task> read, CancellationToken ct)
    {
        var call = new ResticCall(["dump", "--no-lock", request.Snapshot, $"/{request.FileName}"], read);
        (await restic.RunAsync(call, ct)).EnsureSuccess();
        return new ResticResult { Bytes = restic.Meter.BytesDone };
    }

    /// <summary>Checks without a repository lock first, because the lock blocks backups. A concurrent prune can make
    /// that check fail, so a failed check is repeated with the lock.</summary>
    public async Task<ResticResult> VerifyAsync(CancellationToken ct)
    {
        string[] check = ["check", $"--read-data-subset={request.Subset}"];
        if ((await restic.RunAsync(new([.. check, "--no-lock"], DiscardAsync), ct)).Code != 0)
            await RunAsync(check, ct);
        return new ResticResult();
    }

    /// <summary>restic removes only stale locks: those of dead local processes, and those older than 30 min.</summary>
    public Task UnlockAsync(CancellationToken ct) => restic.RunAsync(new(["unlock"], DiscardAsync), ct);

    private static string[] HostAndTagFlags(string host, ImmutableArray<string> tags) =>
        [$"--host={host}", $"--tag={string.Join(',', tags)}"];

    private static Task DiscardAsync(Stream output, CancellationToken ct) => output.CopyToAsync(Stream.Null, ct);

    private static Func<Stream, CancellationToken, Task> JsonLineReader(Action<ResticLine> onLine) => (output, ct) =>
        ResticRecordStream.ReadLinesAsync(
            output, line => onLine(ResticOutput.Parse(line) ?? new ResticLine { Message = line }), ct);

    private static int TagBytesOf(ResticSnapshot snapshot) =>
        snapshot.Tags.Sum(tag => System.Text.Encoding.UTF8.GetByteCount(tag) + 3); // MessagePack adds up to 3 bytes

    private async Task<Version?> VersionAsync(CancellationToken ct)
    {
        Version? version = null;
        await restic.RunAsync(
            new(["version"], JsonLineReader(line => version ??= ResticOutput.VersionOf(line.Message ?? ""))), ct);
        return version;
    }

    private async Task RunAsync(string[] arguments, CancellationToken ct) =>
        (await restic.RunAsync(new(arguments, DiscardAsync), ct)).EnsureSuccess();

    /// <returns>an exit with code 0, or with the code for an incomplete snapshot</returns>
    private async Task<(ResticExit Exit, ResticResult Result)> RunBackupAsync(
        string host, string[] source, Func<ResticCall, ResticCall> configure, CancellationToken ct)
    {
        var (meter, summary) = (restic.Meter, new ResticLine());
        var readOutput = JsonLineReader(line =>
        {
            if (line.MessageType == "summary")
                summary = line;
            else if (line.MessageType == "status")
                (meter.BytesDone, meter.BytesTotal, meter.Steps) =
                    (line.BytesDone, line.TotalBytes, line.FilesDone + line.BytesDone);
        });
        var call = new ResticCall(["backup", "--json", .. HostAndTagFlags(host, request.Tags), .. source], readOutput);
        var exit = await restic.RunAsync(configure(call), ct);
        if (exit.Code != ResticExit.Incomplete)
            exit.EnsureSuccess();
        return ResticOutput.IsSnapshotId(summary.SnapshotId)
            ? (exit, new ResticResult { Snapshot = summary.SnapshotId!, Bytes = summary.TotalBytesProcessed })
            : throw new ResticException($"restic saved no snapshot. {exit.Message}");
    }

    private async Task<(ResticExit Exit, ImmutableArray<ResticSnapshot> Snapshots)> SnapshotsAsync(
        string host, ImmutableArray<string> tags, string idPrefix, CancellationToken ct)
    {
        var (snapshots, isValid) = (new PriorityQueue<ResticSnapshot, DateTimeOffset>(), true);
        var exit = await restic.RunAsync(
            new(["snapshots", "--json", "--no-lock", .. HostAndTagFlags(host, tags)], ReadAsync), ct);
        if (exit.Code == 0 && !isValid)
            throw new ResticException("cannot parse restic's list of snapshots: install version 0.14 or newer");
        return (exit, [.. snapshots.UnorderedItems.Select(item => item.Element).OrderBy(snapshot => snapshot.Time)]);

        async Task ReadAsync(Stream output, CancellationToken token)
        {
            try
            {
                var tagBytes = 0;
                await using var records = new ResticRecordStream(output);
                await foreach (var line in JsonSerializer.DeserializeAsyncEnumerable(
                    records, ResticJson.Default.ResticLine, token))
                {
                    records.EndRecord();
                    if (!ResticOutput.IsSnapshotId(line?.Id)
                        || !line!.Id!.StartsWith(idPrefix, StringComparison.Ordinal))
                        continue;
                    var snapshot = ResticOutput.ToSnapshot(line);
                    snapshots.Enqueue(snapshot, line.Time);
                    tagBytes += TagBytesOf(snapshot);
                    while (snapshots.Count > MaxSnapshots || tagBytes > MaxTagBytes)
                        tagBytes -= TagBytesOf(snapshots.Dequeue());
                }
            }
            catch (JsonException)
            {
                isValid = false;
                await DiscardAsync(output, token);
            }
        }
    }
}
