using System.Security.Cryptography;
using System.Text;
using Orchestrator.Client.CommandLine;
using Orchestrator.Client.Transport;
using Orchestrator.Contracts;

namespace Orchestrator.Executable.WebUi;

/// <summary>One CLI command of the web UI, which runs in the daemon as a dry run, for real, or both.</summary>
internal sealed class WebUiCommandRun(
    string[] arguments, UploadedProject project, ApiAddress address, string? ns, TimeProvider time)
{
    /// <summary>The manager's identity of the last dry run.</summary>
    private string? _planId;

    /// <returns>the last message. Its plan is a digest of the output, and of the manager's identity.</returns>
    public async Task<CommandOutputDto> PlanAsync(Action<CommandOutputDto> write, CancellationToken ct)
    {
        var (output, errors, gate) = (new StringBuilder(), new StringBuilder(), new Lock());
        var context = ContextOf(chunk =>
        {
            lock (gate)
                (chunk.Out is null ? errors : output).Append(chunk.Out ?? chunk.Error);
            write(chunk);
        });
        var end = await ExecuteAsync(context with { IsDryRun = true, OnPlanned = id => _planId = id }, ct);
        var digest = SHA256.HashData(Encoding.UTF8.GetBytes($"{_planId}\0{output}\0{errors}"));
        return end with
        {
            Plan = end.ExitCode is ExitCode.Ok or ExitCode.Changes ? Convert.ToHexString(digest) : null,
            Wanted = project.Wanted,
        };
    }

    /// <summary>After a dry run, the manager deploys a stack only if its plan is still the same.</summary>
    /// <returns>the last message</returns>
    public Task<CommandOutputDto> RunAsync(Action<CommandOutputDto> write, CancellationToken ct) =>
        ExecuteAsync(ContextOf(write) with { ExpectedPlan = _planId }, ct);

    private async Task<CommandOutputDto> ExecuteAsync(CliContext context, CancellationToken ct)
    {
        var code = await CliApplication.RunAsync(arguments, [], context, ct);
        await context.Out.FlushAsync(CancellationToken.None);
        await context.Error.FlushAsync(CancellationToken.None);
        return new() { ExitCode = code };
    }

    /// <summary>The defaults of <see cref="CliContext"/> deny the host's files, environment and programs.</summary>
    private CliContext ContextOf(Action<CommandOutputDto> write) => project.ApplyTo(new()
    {
        Out = new LineBufferedWriter(text => write(new() { Out = text })),
        Error = new LineBufferedWriter(text => write(new() { Error = text })),
        Variable = name => name == GlobalOptions.NamespaceVariable ? ns : null,
        AllowsTemplates = false,
        FixedAddress = address,
        Clock = time,
    });
}
