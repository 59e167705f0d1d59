using System.Threading.Channels;
using Orchestrator.Core.Serialization;
using Orchestrator.NodeAgent.Backups.Restic;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes;

namespace Orchestrator.NodeAgent.Backups;

/// <summary>Runs a backup or restore for the leader. Cancelled if its stream ends or its heartbeats stop.</summary>
internal sealed class ResticSession(
    ResticStreamRequest request, NodeStream stream, IVolumeRuntime? volumes, TimeProvider time) : IDisposable
{
    private readonly CancellationTokenSource _cancellation = new();
    private readonly SemaphoreSlim _writeLock = new(1);
    private readonly Channel<ResticInput> _input = Channel.CreateBounded<ResticInput>(4);
    private readonly TaskCompletionSource _completed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ResticProgress _progress = new();

    /// <summary>Completes, without an exception, when restic has exited.</summary>
    public Task Completion => _completed.Task;

    public void Cancel() => _cancellation.CancelSoon();

    /// <param name="previousSession">completes when the previous session of the same backup or restore ends</param>
    public async Task RunAsync(Task previousSession, string home, string? searchPath, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct, _cancellation.Token);
        using var reportsStop = CancellationTokenSource.CreateLinkedTokenSource(lifetime.Token);
        var (receiving, reporting) = (ReceiveAsync(lifetime.Token), ReportAsync(reportsStop.Token, lifetime.Token));
        try
        {
            await previousSession;
            var result = await TryExecuteAsync(home, searchPath, lifetime.Token);
            await reportsStop.CancelAndWaitAsync(reporting);
            _input.Writer.TryComplete();
            await SendAsync(new ResticReport { Result = result }, lifetime.Token);
            // Wait for the leader to close the stream. Closing it first could discard the result.
            await receiving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(receiving, reporting);
            _completed.SetResult();
        }
    }

    public void Dispose()
    {
        _cancellation.Dispose();
        _writeLock.Dispose();
    }

    private async Task<ResticResult> TryExecuteAsync(string home, string? searchPath, CancellationToken ct)
    {
        try
        {
            // A version check request has no stall timeout, so the heartbeat timeout applies.
            var stallLimit =
                request.StallLimit > TimeSpan.Zero ? request.StallLimit : ResticStreamRequest.HeartbeatTimeout;
            var process = new ResticProcess(ResticProgram.Find(searchPath), request.Access, home, stallLimit, time);
            var repository = new ResticRepository(process, request, time);
            _progress = process.Meter;
            try
            {
                return await ExecuteAsync(repository, ct);
            }
            catch (ResticException e) when (e.IsLocked)
            {
                await repository.UnlockAsync(ct);
                return new ResticResult { Error = e.Message, IsLocked = true };
            }
        }
        catch (Exception e) when (e is ResticException or RuntimeException or IOException
            or UnauthorizedAccessException)
        {
            return new ResticResult
            {
                Error = e.Message + (e is ResticException ? AddressHint() : ""),
                IsEmptied = e is ResticException { IsEmptied: true },
                IsWrongPassword = e is ResticException { IsWrongPassword: true },
                IsRepositoryMissing = e is ResticException { IsRepositoryMissing: true },
            };
        }
    }

    /// <summary>A virtual-hosted S3 URL makes restic falsely report a wrong password or a missing key.</summary>
    private string AddressHint()
    {
        var opensRepository = request.Operation is ResticOperation.Prepare or ResticOperation.List;
        if (!opensRepository || !request.Access.Location.StartsWith("s3:", StringComparison.Ordinal))
            return "";
        if (!Uri.TryCreate(request.Access.Location[3..], UriKind.Absolute, out var url))
            return "";
        var labels = url.Host.Split('.');
        if (url.HostNameType != UriHostNameType.Dns || labels.Length < 3 || labels[0] == "s3")
            return "";
        return $". If {labels[0]} in the host name is the bucket, use the path-style address "
            + $"s3:{url.Scheme}://{url.Authority[(labels[0].Length + 1)..]}/{labels[0]}{url.AbsolutePath}";
    }

    private async Task<ResticResult> ExecuteAsync(ResticRepository repository, CancellationToken ct) =>
        request.Operation switch
        {
            ResticOperation.Check => await repository.CheckVersionAsync(ct),
            ResticOperation.List => await repository.ListAsync(creates: false, ct),
            ResticOperation.Prepare => await repository.PrepareAsync(ct),
            ResticOperation.Precopy or ResticOperation.BackUpLive or ResticOperation.BackUpStopped =>
                await BackUpFilesAsync(repository, ct),
            ResticOperation.BackUpStream => await repository.BackUpAsync(WriteInputAsync, ct),
            ResticOperation.Prune => await repository.PruneAsync(ct),
            ResticOperation.RestoreFiles => await RestoreFilesAsync(repository, ct),
            ResticOperation.SwitchFolder => await SwitchFolderAsync(ct),
            ResticOperation.RestoreStream => await repository.RestoreAsync(SendOutputAsync, ct),
            ResticOperation.CopyVolume => await CopyVolumeAsync(ct),
            ResticOperation.Verify => await repository.VerifyAsync(ct),
            ResticOperation.AddKey => await repository.AddKeyAsync(ct),
            _ => throw new ResticException("this version of swarmnet does not support the operation: upgrade the node"),
        };

    private IVolumeRuntime Volumes => volumes ?? throw new ResticException("this node's runtime has no volumes");

    private async Task<ResticResult> BackUpFilesAsync(ResticRepository repository, CancellationToken ct)
    {
        using var files = await PathFiles.OpenAsync(Volumes, request.Volume!, ct);
        if (files is null)
            return await repository.BackUpAsync(await LocateCheckedVolumeAsync(ct), ct);
        files.RequireReadable();
        if (request.Operation == ResticOperation.BackUpStopped)
            await files.RequireUnusedAsync(PathUsers.Tasks, ct);
        await RequireNotEmptiedAsync(ct);
        return await repository.BackUpAsync(files.FullPath, ct, files);
    }

    private async Task<ResticResult> RestoreFilesAsync(ResticRepository repository, CancellationToken ct)
    {
        using var replacement = await FolderReplacement.OpenAsync(Volumes, request.Volume!, ct);
        return await repository.RestoreAsync(
            await (replacement?.PrepareAsync(ct) ?? Volumes.CreateVolumeAsync(request.Volume!, ct)), ct);
    }

    private async Task<ResticResult> SwitchFolderAsync(CancellationToken ct)
    {
        using var replacement = await FolderReplacement.OpenAsync(Volumes, request.Volume!, ct);
        await replacement!.SwitchAsync(ct);
        return new ResticResult();
    }

    private async Task<ResticResult> CopyVolumeAsync(CancellationToken ct)
    {
        if (await Volumes.FindVolumeUserAsync(request.Source!, ct) is { } user)
            throw new ResticException($"container {user} is using the volume: stop it");
        var source = await Volumes.LocateVolumeAsync(request.Source!, ct)
            ?? throw new ResticException("the volume is missing: repeat the restore");
        var target = await Volumes.CreateVolumeAsync(request.Volume!, ct);
        await VolumeCopier.CopyAsync(source, target, time, ct);
        return new ResticResult();
    }

    private async Task<string> LocateCheckedVolumeAsync(CancellationToken ct)
    {
        if (request.Operation == ResticOperation.BackUpStopped
            && await Volumes.FindVolumeUserAsync(request.Volume!, ct) is { } user)
            throw new ResticException($"container {user} is using the volume: stop it, or use --consistency live");
        await RequireNotEmptiedAsync(ct);
        return await Volumes.LocateVolumeAsync(request.Volume!, ct)
            ?? throw new ResticException(
                $"the volume is missing: see swarmnet volume ls{Namespaces.Flag(request.Access.Namespace)}");
    }

    private async Task WriteInputAsync(Stream target, CancellationToken ct)
    {
        while (await _input.Reader.ReadAsync(ct) is { IsEnd: false } frame)
            await target.WriteAsync(frame.Data, ct);
        await RequireNotEmptiedAsync(ct);
    }

    private async Task RequireNotEmptiedAsync(CancellationToken ct)
    {
        if (await WasEmptiedAsync(ct))
            throw new ResticException("all files were deleted and created again") { IsEmptied = true };
    }

    /// <summary>Detects data loss: all files were created after the last time that the volume had data.</summary>
    private async Task<bool> WasEmptiedAsync(CancellationToken ct)
    {
        if (request.HadDataAt is not { } since || volumes is null)
            return false;
        // In a file backup, MinDumpBytes is the total size from which new files no longer indicate data loss. In a
        // database dump (BackUpStream), it is the dump's minimum size instead, which the leader checks.
        var hasLimit = request.Operation != ResticOperation.BackUpStream && request.MinDumpBytes > 0;
        var limit = hasLimit ? request.MinDumpBytes : long.MaxValue;
        try
        {
            using var files = await PathFiles.OpenAsync(volumes, request.Volume!, ct);
            if ((files?.FullPath ?? await volumes.LocateVolumeAsync(request.Volume!, ct)) is not { } directory)
                return false;
            var check = Task.Run(() => VolumeFiles.WasRecreated(directory, since, limit, request.MinFileBytes, ct), ct);
            return await check.WaitAsync(ct);
        }
        catch (Exception e) when (e is RuntimeException or IOException or UnauthorizedAccessException)
        {
            return false; // a dump needs no access to the files, and other backups report the error themselves
        }
    }

    private async Task SendOutputAsync(Stream source, CancellationToken ct)
    {
        var buffer = new byte[ResticStreamRequest.MaxDataBytes];
        var watched = request is { KeepsFreeSpace: true, Volume: { } volume }
            ? await Volumes.LocateVolumeAsync(volume, ct)
            : null;
        int count;
        while ((count = await source.ReadAsync(buffer, ct)) > 0)
        {
            if (watched is not null && ResticProcess.IsAlmostFull(watched))
                throw new ResticException("the disk is almost full: free some space, or choose another node");
            _progress.BytesDone += count;
            _progress.Steps = _progress.BytesDone; // shows that restic has not stalled
            _progress.IsBlocked = true; // nor does the wait for a slow receiver count as a stall
            await SendAsync(new ResticReport { Data = buffer.AsMemory(0, count), BytesDone = _progress.BytesDone }, ct);
            _progress.IsBlocked = false;
        }
    }

    private async Task ReceiveAsync(CancellationToken ct)
    {
        try
        {
            while (true)
            {
                using var deadline = new Deadline(ResticStreamRequest.HeartbeatTimeout, time, ct);
                if (await FrameStream.ReadFrameAsync<ResticInput>(
                    stream, ResticStreamRequest.MaxFrameBytes, deadline.Token) is not { } frame)
                    return;
                if ((frame.IsEnd || !frame.Data.IsEmpty) && await _input.Writer.WaitToWriteAsync(ct))
                    _input.Writer.TryWrite(frame);
            }
        }
        finally
        {
            Cancel();
        }
    }

    /// <param name="stop">ends the loop without interrupting a frame that is being sent</param>
    private async Task ReportAsync(CancellationToken stop, CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(ResticStreamRequest.HeartbeatInterval, time, stop);
            try
            {
                await SendAsync(
                    new ResticReport { BytesDone = _progress.BytesDone, BytesTotal = _progress.BytesTotal }, ct);
            }
            catch (IOException)
            {
                Cancel(); // ReceiveAsync may be blocked on restic's input, and would not notice the broken stream
                return;
            }
        }
    }

    private async Task SendAsync(ResticReport report, CancellationToken ct)
    {
        using var permit = await _writeLock.AcquireAsync(ct);
        await FrameStream.WriteFrameAsync(stream, report, ct);
    }
}
