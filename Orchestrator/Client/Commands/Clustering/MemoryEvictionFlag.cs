using Orchestrator.Client.Commands.Services;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Clustering;

internal static class MemoryEvictionFlag
{
    public const string Name = "--memory-eviction";

    /// <summary>Versions before 0.3 would store the label and ignore it.</summary>
    public static Task RequireSupportAsync(Invocation cli, CancellationToken ct) =>
        cli.IsOn(Name) ? cli.Api.RequireFormatAsync(Formats.Usage, Name, ct) : Task.CompletedTask;
}
