using System.Globalization;
using Orchestrator.Contracts;
using Orchestrator.Control.Secrets;
using Orchestrator.Control.Store;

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
        var old = SpecReferences.FilesOf(before).Select(one => one.Id).ToHashSet();
        var known = ServiceFiles.Of(state, before).ToLookup(file => (file is Secret, file.Name));
        return string.Join(", ", ServiceFiles.Of(state, after).DistinctBy(file => file.Id)
            .Where(file => !old.Contains(file.Id) && known.Contains((file is Secret, file.Name)))
            .Select(file => $"{(file is Secret ? "secret" : "config")} {file.Name}: {Version(file)}"));
    }

    private static IEnumerable<SpecChangeDto> Between(
        StateSnapshot state, string kind, ImmutableArray<FileReference> before, ImmutableArray<FileReference> after)
    {
        foreach (var place in before.Concat(after).Select(Place).Distinct())
        {
            var old = before.FirstOrDefault(one => Place(one) == place);
            var next = after.FirstOrDefault(one => Place(one) == place);
            if (old != next)
                yield return new SpecChangeDto
                {
                    Field = $"TaskTemplate.ContainerSpec.{(kind == "secret" ? "Secrets" : "Configs")}",
                    Subject = $"{kind} {place.Name}",
                    Before = old is null ? null : Text(state, old),
                    After = next is null ? null : Text(state, next),
                };
        }
    }

    private static (string Name, string Target) Place(FileReference one) => (one.Name, one.Target);

    /// <summary>Omits the target, mode and owner if they have their default values.</summary>
    private static string Text(StateSnapshot state, FileReference one)
    {
        var file = state.Secrets.GetValueOrDefault(one.Id.Value)
            ?? (TaskFile?)state.Configs.GetValueOrDefault(one.Id.Value);
        string[] details =
        [
            file is null ? "since removed" : Version(file),
            one.IsPinned ? "pinned" : "",
            one.Target == one.Name ? "" : $"at {one.Target}",
            one.Mode == DefaultMode ? "" : $"mode 0{Convert.ToString(one.Mode, 8)}",
            one.User is "" or "0" && one.Group is "" or "0" ? "" : $"owner {one.User}:{one.Group}",
        ];
        return string.Join(", ", details.Where(detail => detail.Length > 0));
    }

    private static string Version(TaskFile file) =>
        string.Create(CultureInfo.InvariantCulture, $"version {file.Number}");
}
