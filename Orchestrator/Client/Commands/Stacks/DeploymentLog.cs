namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Prints the requests of a deployment, under the names of their namespaces if it has several.</summary>
internal sealed class DeploymentLog(
    TextWriter output, IReadOnlyDictionary<StackRequest, NamespaceDeploy> namespaces, bool hasHeadings)
{
    private NamespaceDeploy? _current;

    /// <returns>null for a request that belongs to no namespace's changes</returns>
    public NamespaceDeploy? NamespaceOf(StackRequest request) => namespaces.GetValueOrDefault(request);

    public void Write(StackRequest request)
    {
        if (request.OutputLines.Count == 0 || request.Result is { Skipped: true })
            return;
        if (hasHeadings && NamespaceOf(request) is { } ns && ns != _current)
            output.WriteLine($"Namespace {(_current = ns).Name}:");
        foreach (var line in request.OutputLines)
            output.WriteLine(line);
    }
}
