using System.Diagnostics;
using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.Tests.Support.Harness;

internal sealed record ProgramResult(int ExitCode, string Output, string Errors, TimeSpan Took)
{
    public string All => Output + Errors;

    public override string ToString() => $"exit code {ExitCode} after {Took.TotalSeconds:0.0} s: {All}";

    /// <summary>Asserts exit code 0 and returns the trimmed output.</summary>
    public string Succeeded()
    {
        Assert.That(ExitCode, Is.Zero, ToString());
        return Output.Trim();
    }
}

/// <summary>Runs programs to completion.</summary>
internal static class Programs
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    /// <summary>The binary under test.</summary>
    public static string Swarmnet { get; } = Environment.GetEnvironmentVariable("SWARMNET_BINARY") is { Length: > 0 } path
        ? Path.GetFullPath(path)
        : Path.Combine(AppContext.BaseDirectory, "swarmnet");

    public static string RepositoryRoot { get; } = FindRoot();

    /// <summary>Copies the binary under test, with the libraries of a managed build, for all users to run.</summary>
    public static string CopySwarmnet(DirectoryInfo directory)
    {
        directory.UnixFileMode |= UnixFileMode.OtherRead | UnixFileMode.OtherExecute;
        var source = Path.GetDirectoryName(Swarmnet)!;
        string[] files = File.Exists($"{Swarmnet}.dll")
            ? [.. Directory.GetFiles(source, "*.dll"), .. Directory.GetFiles(source, "swarmnet.*.json"), Swarmnet]
            : [Swarmnet];
        foreach (var file in files)
        {
            var copy = new FileInfo(file).CopyTo(Path.Combine(directory.FullName, Path.GetFileName(file)));
            copy.UnixFileMode |= UnixFileMode.OtherRead;
        }
        return Path.Combine(directory.FullName, Path.GetFileName(Swarmnet));
    }

    /// <summary>Searches PATH. Returns null if the program is not installed.</summary>
    public static string? Find(string name) => ProgramPath.Find(
        name, Environment.GetEnvironmentVariable("PATH") ?? "", Environment.CurrentDirectory);

    public static Task<ProgramResult> RunAsync(string file, params string[] arguments) =>
        RunAsync(new ProcessStartInfo(file, arguments));

    public static async Task<ProgramResult> RunAsync(ProcessStartInfo start, TimeSpan? timeout = null)
    {
        timeout ??= Limit;
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        var began = TimeProvider.System.GetTimestamp();
        using var process = Process.Start(start)!;
        process.StandardInput.Close();
        using var limit = new CancellationTokenSource(timeout.Value);
        var output = process.StandardOutput.ReadToEndAsync(limit.Token);
        var errors = process.StandardError.ReadToEndAsync(limit.Token);
        try
        {
            await process.WaitForExitAsync(limit.Token);
            var took = TimeProvider.System.GetElapsedTime(began);
            return new ProgramResult(process.ExitCode, await output, await errors, took);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new AssertionException(
                $"{start.FileName} {string.Join(' ', start.ArgumentList)} did not end within {timeout}");
        }
    }

    /// <summary>Ids of the processes whose command line has this text in it.</summary>
    public static ImmutableArray<int> With(string text) =>
    [
        .. Directory.EnumerateDirectories("/proc")
            .Select(path => int.TryParse(Path.GetFileName(path), out var pid) ? pid : 0)
            .Where(pid => pid > 0 && pid != Environment.ProcessId && CommandLine(pid).Contains(text)),
    ];

    /// <summary>Empty for a process that has ended, reaped or not.</summary>
    public static string CommandLine(int pid) => ReadProc(pid, "cmdline").Replace('\0', ' ');

    public static bool Runs(int pid) => CommandLine(pid).Length > 0;

    public static ImmutableArray<int> ChildrenOf(int parent) =>
    [
        .. Directory.EnumerateDirectories("/proc")
            .Select(path => int.TryParse(Path.GetFileName(path), out var pid) ? pid : 0)
            .Where(pid => pid > 0 && ReadProc(pid, "stat").Split(") ") is [_, .., var rest]
                && rest.Split(' ')[1] == $"{parent}"),
    ];

    /// <summary>Ignores a process that has already exited.</summary>
    public static void Kill(int pid, string signal = "KILL")
    {
        using var kill = Process.Start(new ProcessStartInfo("kill", [$"-{signal}", $"{pid}"])
        {
            RedirectStandardError = true,
        })!;
        kill.WaitForExit();
    }

    private static string ReadProc(int pid, string file)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/{file}");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return ""; // the process has just exited
        }
    }

    private static string FindRoot()
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Combine(directory.FullName, "orchestrator.sln")))
            directory = directory.Parent;
        return directory?.FullName ?? throw new InvalidOperationException("orchestrator.sln is in no parent directory");
    }
}
