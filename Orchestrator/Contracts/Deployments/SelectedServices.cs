using Orchestrator.Core.Options;

namespace Orchestrator.Contracts;

public static class SelectedServices
{
    /// <returns>the named services, and the one-shots that they await, also through other one-shots</returns>
    public static HashSet<string> Of(IEnumerable<ServiceSpecDto> specs, IEnumerable<string> named)
    {
        var byName = specs.ToLookup(spec => spec.Name);
        var (selected, pending) = (new HashSet<string>(StringComparer.Ordinal), new Queue<string>(named));
        while (pending.TryDequeue(out var name))
            if (byName[name].FirstOrDefault() is { } spec && selected.Add(name))
                foreach (var job in WritePrerequisites.AwaitedJobs(spec.Labels))
                    pending.Enqueue(job);
        return selected;
    }
}
