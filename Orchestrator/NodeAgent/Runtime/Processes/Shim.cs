using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// The parent process of one task: <c>swarmnet task-shim DIRECTORY</c>. It runs in its own session for the task's
/// lifetime, so output and exit code are still captured when the daemon is killed, restarted or upgraded.
/// <para>
/// A shell would need a tenth of the memory, but cannot timestamp and rotate the log or pass on every variable name
/// (<c>a.b=c</c>). The shim is therefore this binary with two blocking threads, and no generic host, thread pool,
/// JSON or event loop.
/// </para>
/// </summary>
public static class Shim
{
    internal const int NotFound = 127;
    internal const int NotExecutable = 126;

    /// <summary>Keeps the OOM killer from choosing the shim when its task exhausts memory.</summary>
    private const int ProtectedOomScore = -900;

    /// <summary>Runs the task that the directory describes, once; a second shim for it does nothing. After
    /// writing a run or exit record, it touches the task's marker file, which the daemon watches for changes.</summary>
    /// <returns>1 if the spec is unreadable or the start was abandoned; otherwise 0, even if the start failed</returns>
    public static int Run(string directory) => Run(TaskDirectory.At(directory), TimeProvider.System);

    private static int Run(TaskDirectory directory, TimeProvider time)
    {
        ShimProcess.Detach();
        using var lockFile = AcquireLock(directory);
        if (lockFile is null)
            return 0;
        if (ProcessPlan.Load(directory.SpecFile) is not { } plan)
            return 1;

        var cgroup = new TaskCgroup(plan.Cgroups);
        using var log = new TaskLogWriter(directory, plan, time);
        using var pump = new OutputPump(log);
        cgroup.Create(plan.Limits);
        try
        {
            if (!Start(directory, plan, cgroup, pump, time))
            {
                cgroup.Remove();
                return 1;
            }
        }
        catch (Win32Exception e)
        {
            cgroup.Remove();
            return SaveFailure(directory, plan, e, time);
        }

        Watch(directory, cgroup, pump, time);
        return 0;
    }

    /// <returns>false if the start was abandoned; nothing is left running</returns>
    private static bool Start(
        TaskDirectory directory, ProcessPlan plan, TaskCgroup cgroup, OutputPump pump, TimeProvider time)
    {
        var started = new TaskNamespaces(plan.Sandbox, directory).Run(() =>
        {
            if (!Directory.Exists(plan.Directory))
                throw new Win32Exception(0, $"there is no directory {plan.Directory}");
            Directory.SetCurrentDirectory(plan.Directory);
            TaskCgroup.TryWrite("/proc/self/oom_score_adj", plan.OomScoreAdj.ToString());
            return cgroup.SpawnInside(plan.Limits, () => Spawner.Start(plan, pump.Stdout, pump.Stderr));
        });
        TaskCgroup.TryWrite("/proc/self/oom_score_adj", ProtectedOomScore.ToString());
        Directory.SetCurrentDirectory("/");
        if (started is not { } pid)
            return false;
        pump.Start();

        var self = ProcFiles.Read(Environment.ProcessId);
        var run = new RunRecord(pid, ProcFiles.Read(pid)?.StartTicks ?? 0, Environment.ProcessId, self?.StartTicks ?? 0)
        {
            BootId = ProcFiles.BootId(),
            StartedAt = time.GetUtcNow(),
        };
        try
        {
            run.Save(directory.RunFile);
            directory.TouchMarker();
            return true;
        }
        catch (IOException)
        {
            // Without a run record, the daemon could not find the task again.
            ShimProcess.KillRemaining(pid, cgroup);
            throw;
        }
    }

    private static void Watch(TaskDirectory directory, TaskCgroup cgroup, OutputPump pump, TimeProvider time)
    {
        // Closing the output signals to the daemon that the task is running.
        ShimProcess.CloseStandardStreams();
        var pid = RunRecord.Load(directory.RunFile)?.Pid ?? 0;
        var code = ShimProcess.AwaitExit(pid);
        var finished = time.GetUtcNow();
        ShimProcess.KillRemaining(pid, cgroup);
        pump.Finish();
        SaveExit(new ExitRecord(code) { OutOfMemory = cgroup.OutOfMemory(), FinishedAt = finished }, directory);
        cgroup.Remove();
        directory.TouchMarker();
    }

    /// <summary>Only the shim knows the exit code, so it retries while the disk is full.</summary>
    private static void SaveExit(ExitRecord exit, TaskDirectory directory)
    {
        while (directory.Exists)
        {
            try
            {
                exit.Save(directory.ExitFile);
                return;
            }
            catch (IOException)
            {
                ShimProcess.Sleep(milliseconds: 1000);
            }
        }
    }

    private static int SaveFailure(TaskDirectory directory, ProcessPlan plan, Win32Exception error, TimeProvider time)
    {
        new ExitRecord(error.NativeErrorCode == Errno.ENOENT ? NotFound : NotExecutable)
        {
            Error = $"cannot start {plan.Argv[0]}: {error.Message}",
            FinishedAt = time.GetUtcNow(),
        }.Save(directory.ExitFile);
        directory.TouchMarker();
        return 0;
    }

    /// <returns>null if the task was already started; it is never started twice</returns>
    private static FileStream? AcquireLock(TaskDirectory directory)
    {
        while (true)
        {
            var lockFile = TryLock(directory.LockFile);
            if (File.Exists(directory.RunFile) || File.Exists(directory.ExitFile) || !directory.Exists)
            {
                lockFile?.Dispose();
                return null;
            }

            if (lockFile is not null)
                return lockFile;
            // Another shim holds the lock. Wait, because the daemon needs the outcome of that start.
            ShimProcess.Sleep(milliseconds: 10);
        }
    }

    /// <summary>The kernel releases the lock when the process exits for any reason.</summary>
    private static FileStream? TryLock(string path)
    {
        try
        {
            return new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 0);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
