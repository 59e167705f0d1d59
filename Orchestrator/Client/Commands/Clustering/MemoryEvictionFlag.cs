using Orchestrator.Client.Commands.Services;

namespace Orchestrator.Client.Commands.Clustering;

internal static class MemoryEvictionFlag
{
    public const string Name = "--memory-eviction";

    private const int Format = 15;

    /// <summary>Versions before 0.3 would store the label and ignore it.</summary>
    public static Task RequireSupportAsync(Invocation run, CancellationToken ct) =>
        run.IsOn(Name) ? run.Api.RequireFormatAsync(Format, Name, ct) : Task.CompletedTask;
}
