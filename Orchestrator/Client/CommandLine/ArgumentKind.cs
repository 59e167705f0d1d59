using Orchestrator.Client.Transport;

namespace Orchestrator.Client.CommandLine;

/// <summary>A kind of object that arguments can name. Drives usage text, completion and "did you mean" hints.</summary>
/// <param name="Name">the name of the command group: <c>secret</c></param>
internal sealed record ArgumentKind(
    string Name, Func<ApiClient, CancellationToken, Task<IEnumerable<string>>> ListNamesAsync);
