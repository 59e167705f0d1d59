using System.Globalization;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Reads the owners of a running container's files through <c>/proc</c>. The engine reports them only with
/// the files' content, and not while it extracts an archive.</summary>
internal sealed class ContainerOwners(int pid)
{
    private const int MaxLinks = 40;

    private readonly string _users = ProcFiles.TryRead($"/proc/{pid}/uid_map");
    private readonly string _groups = ProcFiles.TryRead($"/proc/{pid}/gid_map");

    /// <param name="path">links above its last component are resolved within the container's root</param>
    /// <returns>the ids inside the container; null if there is no such file</returns>
    public (uint User, uint Group)? Find(string path)
    {
        var (parents, rest) = (new List<string>(), new Stack<string>(Components(path)));
        for (var links = 0; links <= MaxLinks && rest.TryPop(out var name);)
        {
            if (name == "..")
            {
                parents = [.. parents.SkipLast(1)];
                continue;
            }
            var full = Path.Join([$"/proc/{pid}/root", .. parents, name]);
            if (PortableFiles.Stat(full, followsLink: false) is not { } stat)
                return null;
            if (rest.Count == 0)
                return MapToContainer(_users, stat.User) is { } user && MapToContainer(_groups, stat.Group) is { } group
                    ? (user, group)
                    : null;
            if (stat.Kind != PathKind.Link || new FileInfo(full).LinkTarget is not { } target)
            {
                parents.Add(name);
                continue;
            }
            links++;
            if (target.StartsWith('/'))
                parents.Clear();
            foreach (var component in Components(target))
                rest.Push(component);
        }
        return null;
    }

    /// <summary>In reverse order, for pushing onto a stack.</summary>
    private static IEnumerable<string> Components(string path) =>
        path.Split('/').Where(name => name is not ("" or ".")).Reverse();

    /// <param name="map">each line has the first id inside, the first id outside, and a count</param>
    private static uint? MapToContainer(string map, int outside)
    {
        foreach (var line in map.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var range = Array.ConvertAll(
                line.Split(' ', StringSplitOptions.RemoveEmptyEntries),
                number => long.Parse(number, CultureInfo.InvariantCulture));
            var offset = (uint)outside - range[1];
            if (offset >= 0 && offset < range[2])
                return (uint)(range[0] + offset);
        }
        return null;
    }
}
