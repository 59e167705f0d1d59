using System.CommandLine;
using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Transport;

namespace Orchestrator.Tests.Support.CommandLine;

/// <summary>The result of one CLI invocation.</summary>
internal sealed record CliOutcome(int ExitCode, string Out, string Error);

/// <summary>Runs command lines in this process, cut off from its terminal and its environment.</summary>
internal static class CliRun
{
    public static Task<CliOutcome> RunAsync(FakeDaemon daemon, params string[] args) =>
        RunAsync(context => context with { Clock = new SkippingClock() }, ["-H", daemon.Address, .. args]);

    public static Task<CliOutcome> RunAsync(params string[] args) =>
        RunAsync(context => context, args);

    public static Task<CliOutcome> RunAsync(Func<CliContext, CliContext> change, string[] args) =>
        RunAsync(change, args, [], CancellationToken.None);

    public static async Task<CliOutcome> RunAsync(
        Func<CliContext, CliContext> change, string[] args, Command[] hosts, CancellationToken ct)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var context = change(new CliContext
        {
            Out = output, Error = error, Clock = new QuickClock(),
            OpenOutput = () => new TextStream(output), OpenErrorOutput = () => new TextStream(error),
        }.WithHostPaths());
        // A leading -H stands for the test's usual daemon, which suggested commands need not name.
        var variable = context.Variable;
        if (args is ["-H" or "--host", var host, ..])
            context = context with { Variable = name => variable(name) ?? (name == ApiAddress.Variable ? host : null) };
        var exitCode = await CliApplication.RunAsync(args, hosts, context, ct).WaitAsync(TimeSpan.FromMinutes(1), CancellationToken.None);
        return new CliOutcome(exitCode, output.ToString(), error.ToString());
    }
}

/// <summary>A stream that writes its bytes to a text writer as UTF-8.</summary>
internal sealed class TextStream(TextWriter output) : MemoryStream
{
    public override void Flush()
    {
        output.Write(Encoding.UTF8.GetString(ToArray()));
        SetLength(0);
    }

    protected override void Dispose(bool disposing)
    {
        Flush();
        base.Dispose(disposing);
    }
}
