using System.Diagnostics;
using System.Globalization;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <param name="Read">consumes standard output to its end</param>
internal sealed record ResticCall(string[] Arguments, Func<Stream, CancellationToken, Task> Read)
{
    public string Directory { get; init; } = "/";

    public ConfinedMount? Mount { get; init; }

    /// <summary>Recognizes errors about files deleted during the backup; null counts all as read errors.</summary>
    public VanishedFiles? DeletedFiles { get; init; }

    /// <summary>Writes standard input. If it throws, restic is stopped before it sees the end of the input.</summary>
    public Func<Stream, CancellationToken, Task>? Write { get; init; }

    /// <summary>Called every second with the bytes written so far. If it throws, restic is stopped.</summary>
    public Action<long>? OnBytesWritten { get; init; }
}

/// <summary>Runs restic on one repository. The process never outlives the method call or the daemon.</summary>
/// <param name="program">the path of restic</param>
/// <param name="home">the directory for the cache and temporary files</param>
internal sealed class ResticProcess(
    string program, ResticAccess access, string home, TimeSpan stallLimit, TimeProvider time)
{
    private const int MaxErrorLines = 8;

    /// <summary>Reading fewer bytes is not progress, because retries and lock refreshes also read a little.</summary>
    private const int MinProgressBytes = 256 * 1024;

    /// <summary>The disk space kept free for the node's other tasks; at most 5 % of the disk.</summary>
    private const long ReservedBytes = 512L << 20;

    /// <summary>The time that restic gets to remove its lock after SIGINT.</summary>
    private static readonly TimeSpan StopGrace = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    public ResticProgress Meter { get; } = new();

    private string Cache => Path.Combine(home, "cache");

    public static bool IsAlmostFull(string directory) =>
        DiskSpace.Of(directory) is { } disk && disk.FreeBytes < Math.Min(ReservedBytes, disk.TotalBytes / 20);

    /// <exception cref="ResticException">restic could not be started, or stalled</exception>
    public async Task<ResticExit> RunAsync(ResticCall call, CancellationToken ct)
    {
        Directory.CreateDirectory(home, DurableFile.OwnerOnlyDirectory);
        // The cache's size depends on the repository, so it could fill the disk.
        var hasCache = !IsAlmostFull(home);
        if (!hasCache)
        {
            DurableFile.DeleteDirectory(Cache);
            call = call with { Arguments = ["--no-cache", .. call.Arguments] };
        }
        // The file is unlinked at once, and read through this process's descriptor, so a crash leaves nothing behind.
        await using var caFile = access.CaCertificates.Length > 0 ? await WriteCaFileAsync(ct) : null;
        using var process = HostProgram.Start(
            StartInfo(call, caFile), reason => new ResticException($"cannot start restic: {reason}"));
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var errors = ReadErrorsAsync(process, call.DeletedFiles);
        var (reading, writing) = (call.Read(process.Output.BaseStream, stop.Token), WriteAsync());
        var isStalled = false;
        try
        {
            isStalled = !await WatchAsync(process, call, hasCache, [reading, writing, errors], ct);
            if (!isStalled)
                await reading;
        }
        finally
        {
            await StopAsync(process);
            await stop.CancelAndWaitAsync(reading, writing, errors);
        }
        var exit = await errors with { Code = process.ExitCode };
        if (!isStalled)
            return exit;
        var firstError = exit.Errors.IsEmpty ? "" : $" ({exit.Redact(exit.Errors[0])})";
        throw new ResticException(
            $"restic made no progress for {DurationSyntax.Format(stallLimit)}: "
            + $"check that this node can reach {access.Location}{firstError}");

        async Task WriteAsync()
        {
            if (call.Write is { } write)
                await write(process.Input, stop.Token);
            process.Input.Close();
        }
    }

    private async Task<FileStream> WriteCaFileAsync(CancellationToken ct)
    {
        var file = File.Create(Path.Combine(home, Path.GetRandomFileName()), bufferSize: 0);
        File.Delete(file.Name);
        await file.WriteAsync(System.Text.Encoding.UTF8.GetBytes(access.CaCertificates), ct);
        return file;
    }

    private ProcessStartInfo StartInfo(ResticCall call, FileStream? caFile)
    {
        var nsenter = call.Mount?.Prefix(call.Directory) ?? [];
        string[] caFlag = caFile is null
            ? []
            : [$"--cacert=/proc/{Environment.ProcessId}/fd/{caFile.SafeFileHandle.DangerousGetHandle()}"];
        var start = HostProgram.StartInfo([.. nsenter, program, .. caFlag, .. call.Arguments]);
        start.WorkingDirectory = call.Directory;
        (string Name, string Value)[] variables =
        [
            ("HOME", home), ("TMPDIR", home), ("RESTIC_CACHE_DIR", Cache),
            ("RESTIC_PROGRESS_FPS", "1"), ("RESTIC_REPOSITORY", access.Location), ("RESTIC_PASSWORD", access.Password),
            ("AWS_ACCESS_KEY_ID", access.AccessKey), ("AWS_SECRET_ACCESS_KEY", access.SecretKey),
            ("AWS_DEFAULT_REGION", access.Region),
        ];
        foreach (var (name, value) in variables.Where(variable => variable.Value.Length > 0))
            start.Environment[name] = value;
        return start;
    }

    /// <summary>Waits for the exit. Checks the pipes, the disk and the progress at least every second.</summary>
    /// <returns>false if the process stalled</returns>
    private async Task<bool> WatchAsync(
        ChildProcess process, ResticCall call, bool hasCache, List<Task> pipes, CancellationToken ct)
    {
        var exited = process.WaitForExitAsync(ct);
        var (lastBytesRead, lastSteps, lastProgressAt) = (0L, Meter.Steps, time.GetTimestamp());
        while (!exited.IsCompleted)
        {
            var first = await Task.WhenAny([exited, Task.Delay(PollInterval, time, CancellationToken.None), .. pipes]);
            var hasPipeEnded = pipes.Remove(first);
            // Rethrow a pipe's failure, unless it is broken: restic is then exiting, and its error gives the reason.
            if (hasPipeEnded && first.Exception?.InnerException is not IOException)
                await first;
            call.OnBytesWritten?.Invoke(ReadIoCounter(process.Id, "wchar:"));
            if (hasCache && IsAlmostFull(home))
                throw new ResticException($"the disk of {home} is almost full: the next attempt uses no cache");
            var bytesRead = ReadIoCounter(process.Id, "rchar:");
            if (bytesRead - lastBytesRead >= MinProgressBytes || Meter.Steps != lastSteps || Meter.IsBlocked)
                (lastBytesRead, lastSteps, lastProgressAt) = (bytesRead, Meter.Steps, time.GetTimestamp());
            else if (time.GetElapsedTime(lastProgressAt) > stallLimit)
                return false;
        }
        await exited;
        return true;
    }

    /// <returns>0 if the process has just exited</returns>
    private static long ReadIoCounter(int pid, string name)
    {
        var lines = ProcFiles.TryRead($"/proc/{pid}/io").Split('\n');
        var found = Array.Find(lines, line => line.StartsWith(name, StringComparison.Ordinal));
        return found is null ? 0 : long.Parse(found.AsSpan(name.Length), CultureInfo.InvariantCulture);
    }

    private async Task StopAsync(ChildProcess process)
    {
        if (process.HasExited)
            return;
        _ = LibC.kill(process.Id, LibC.SIGINT);
        var exited = process.WaitForExitAsync(CancellationToken.None);
        await exited.WaitAsync(StopGrace, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        process.Kill();
        await exited;
    }

    private async Task<ResticExit> ReadErrorsAsync(ChildProcess process, VanishedFiles? deletedFiles)
    {
        var (lines, hasReadErrors) = (new Queue<string>(), false);
        await ResticRecordStream.ReadLinesAsync(process.Errors.BaseStream, raw =>
        {
            if (ResticOutput.Parse(raw) is { Item: not null } error && deletedFiles?.IsHarmless(error) == true)
                return;
            hasReadErrors |= raw.Contains("\"item\"", StringComparison.Ordinal); // the JSON field that names a file
            foreach (var line in ResticOutput.ErrorText(raw).Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                var permanent = ResticOutput.PermanentError(line);
                if (permanent is not null)
                    process.Kill(); // safe, because restic has not locked the repository yet
                lines.Enqueue(permanent ?? line);
                if (lines.Count > MaxErrorLines)
                    lines.Dequeue();
            }
        }, CancellationToken.None);
        return new ResticExit(0, [.. lines]) { HasReadErrors = hasReadErrors, Access = access };
    }
}
