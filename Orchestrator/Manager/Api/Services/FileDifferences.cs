using System.Globalization;
using Orchestrator.Control.Secrets;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Diffs the secrets and configs of two service specs, showing versions instead of ids.</summary>
internal static class FileDifferences
{
    /// <summary>Mode 0444 (world-readable), the clients' default.</summary>
    private const uint DefaultMode = 0b100_100_100;

    public static IEnumerable<SpecChangeDto> Between(StateSnapshot state, ServiceSpec before, ServiceSpec after)
    {
        var (old, next) = (before.Template.Container, after.Template.Container);
        return Between(state, "secret", old.Secrets, next.Secrets)
            .Concat(Between(state, "config", old.Configs, next.Configs));
    }

    /// <summary>Lists the files whose version changed, as <c>secret db_password: version 3</c>; or empty.</summary>
    public static string Versions(StateSnapshot state, ServiceSpec before, ServiceSpec after)
    {
        var old = SpecReferences.FilesOf(before).Select(item => item.Id).ToHashSet();
        var known = ServiceFiles.Of(state, before).ToLookup(file => (file is Secret, file.Name));
        return string.Join(", ", ServiceFiles.Of(state, after).DistinctBy(file => file.Id)
            .Where(file => !old.Contains(file.Id) && known.Contains((file is Secret, file.Name)))
            .Select(file => $"{(file is Secret ? "secret" : "config")} {file.Name}: {Version(file)}"));
    }

    private static IEnumerable<SpecChangeDto> Between(
        StateSnapshot state, string kind, ImmutableArray<FileReference> before, ImmutableArray<FileReference> after)
    {
        foreach (var key in before.Concat(after).Select(KeyOf).Distinct())
        {
            var old = before.FirstOrDefault(item => KeyOf(item) == key);
            var next = after.FirstOrDefault(item => KeyOf(item) == key);
            if (old != next)
                yield return new SpecChangeDto
                {
                    Field = $"TaskTemplate.ContainerSpec.{(kind == "secret" ? "Secrets" : "Configs")}",
                    Subject = $"{kind} {key.Name}",
                    Before = old is null ? null : Text(state, old),
                    After = next is null ? null : Text(state, next),
                };
        }
    }

    private static (string Name, string Target) KeyOf(FileReference item) => (item.Name, item.Target);

    private static string Text(StateSnapshot state, FileReference item)
    {
        var file = FileVersions.Find(state, item.Id);
        string[] details =
        [
            file is null ? "since removed" : Version(file),
            item.IsPinned ? "pinned" : "",
            item.Target == item.Name ? "" : $"at {item.Target}",
            item.Mode == DefaultMode ? "" : $"mode 0{Convert.ToString(item.Mode, 8)}",
            item.User is "" or "0" && item.Group is "" or "0" ? "" : $"owner {item.User}:{item.Group}",
        ];
        return string.Join(", ", details.Where(detail => detail.Length > 0));
    }

    private static string Version(SecretOrConfig file) =>
        string.Create(CultureInfo.InvariantCulture, $"version {file.Number}");
}
