using System.Security.Cryptography;
using System.Text;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Deployments.Planning;

/// <summary>Refuses an unset variable that would empty a deployed value, or a part of it. The last revision records
/// which variables were set. For a use that it lacks, the values are compared. Pure.</summary>
internal sealed class UnsetVariables(StackChanges changes)
{
    private const string Set = "set", Unset = "unset";

    private readonly StackSource _last = new StackRevisions(changes.State, changes.Stack).Newest?.Source ?? new();

    private IEnumerable<VariableUseDto> Uses => changes.Desired.Variables.Where(use => Covers(use.Service ?? ""));

    public void Check() => changes.Refuse(
        StatusCodes.Status409Conflict,
        Uses.Where(use => !use.IsSet && Empties(use)).Select(use => (use.Location,
            $"{use.Key}: the variable {use.Name} is not set, which would empty the deployed value. "
            + $"To mean that, write ${{{use.Name}:-}}, or deploy once with {use.Name}= in the environment")).Distinct(),
        "Set each variable in the environment, in .env, or in the file of --env-file.");

    /// <summary>Keeps the entries of the services that the deployment omits.</summary>
    public ImmutableSortedDictionary<string, string> ToStore() => StringMap.Empty
        .AddRange(_last.Variables.Where(entry => entry.Key.Split(' ')[0] is var service && !Covers(service)
            && (service == "" || changes.State.ServiceNamed(service) is not null)))
        .SetItems(Uses.Select(use => KeyValuePair.Create(IdOf(use), use.IsSet ? Set : Unset)));

    /// <summary>Hashed, because the word after a stray dollar sign may be part of a password.</summary>
    private static string IdOf(VariableUseDto use) =>
        $"{use.Service} {Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{use.Key} {use.Name}")), 0, 8)}";

    private bool Covers(string service) =>
        service == "" ? changes.Document.Only is null : changes.Services.Exists(change => change.Name == service);

    private bool Empties(VariableUseDto use)
    {
        var recorded = _last.Variables.GetValueOrDefault(IdOf(use));
        if (use.Key.Split('.', 3) is not [var section, var name, var key])
            return recorded == Set;
        if (section != "services")
            return recorded == Set || (key == "content" && changes.Files.Exists(file =>
                $"{file.Kind.Name}s {file.Name}" == $"{section} {changes.Stack}_{name}" && file.IsRotation
                && Loses(Encoding.UTF8.GetString(file.Current!.Data.Span),
                    Encoding.UTF8.GetString(file.Desired!.Data.GetValueOrDefault().Span), file.Current is Config)));
        if (changes.Services.Find(one => one.Name == use.Service) is not { Stored: { } stored, Desired: var spec })
            return false;
        var before = TextAt(key, ServiceSpecMapper.ToDto(stored.Spec), spec);
        var mayRead = VariableValues.AreVisible(changes.Manager.Caller, stored.Namespace);
        return before is null
            ? recorded == Set
            : before != "" && (recorded == Set || Loses(before, TextAt(key, spec, spec)!, mayRead));

        // Another command may have supplied the value. A caller who may not read it could find it by testing its parts.
        bool Loses(string old, string next, bool isVisible) => old.Length > next.Length
            && (next == "" || ((recorded is null || _last.IsOutdated) && isVisible && HasInOrder(old, next)));
    }

    private static bool HasInOrder(string text, string letters) =>
        text.Aggregate(0, (found, letter) => found < letters.Length && letters[found] == letter ? found + 1 : found)
        == letters.Length;

    /// <returns>the value of a service's Compose key; null for the keys that only the record protects</returns>
    private static string? TextAt(string key, ServiceSpecDto spec, ServiceSpecDto desired)
    {
        var containers = spec.TaskTemplate.Containers();
        var parts = key.Split('.', 2) switch
        {
            ["environment", var name] => containers.SelectMany(one => one.Env ?? [])
                .Select(entry => entry.Split('=', 2)).Where(pair => pair[0] == name).SelectMany(pair => pair.Skip(1)),
            ["labels", var name] => containers.Select(one => one.Labels?.GetValueOrDefault(name)),
            ["deploy", var rest] when rest.Split('.', 2) is ["labels", var name] =>
                [spec.Labels?.GetValueOrDefault(name)],
            ["image"] => [spec.Labels?.GetValueOrDefault(StackLabels.Image)],
            ["command"] => containers.SelectMany(one => one.Args ?? []),
            ["entrypoint"] => containers.SelectMany(one => one.Command ?? []),
            ["healthcheck", "test"] => containers.SelectMany(one => one.Healthcheck?.Test ?? []),
            ["volumes", ..] => spec.Mounts().IntersectBy(desired.Mounts().Where(one => one.Source is [_, ..])
                .Select(one => one.Target), one => one.Target).Select(one => one.Source),
            _ => null,
        };
        return parts is null ? null : string.Concat(parts);
    }
}
