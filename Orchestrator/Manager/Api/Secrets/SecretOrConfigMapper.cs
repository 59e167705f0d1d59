using Orchestrator.Control.Secrets;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Stacks;

namespace Orchestrator.Manager.Api.Secrets;

internal static class SecretOrConfigMapper
{
    private const string GoTemplating = "golang";

    public static SecretOrConfig FromDto(FileKind kind, FileId id, TaskFileSpecDto dto)
    {
        var driver = dto.Driver is { Name.Length: > 0 } or { Options.Count: > 0 } ? dto.Driver : null;
        if (driver is not null && kind != FileKind.Secret)
            throw ApiException.Bad("Driver: only secrets can come from a plugin");
        if (dto.Templating?.Name is not (null or "" or GoTemplating))
            throw ApiException.Bad($"Templating: unknown driver '{dto.Templating.Name}', expected {GoTemplating}");
        return kind.New(id, dto.Name ?? "") with
        {
            Labels = Wire.Strings(dto.Labels),
            Data = dto.Data ?? default,
            IsTemplate = dto.Templating?.Name == GoTemplating,
            Driver = driver is null ? null : TaskTemplateMapper.Driver(driver),
        };
    }

    public static TaskFileDto ToDto(SecretOrConfig file, Caller caller) => new()
    {
        Id = file.Id.Value,
        Version = new() { Index = file.Meta.Version },
        CreatedAt = file.Meta.CreatedAt,
        UpdatedAt = file.Meta.UpdatedAt,
        Spec = new()
        {
            Name = file.Name,
            Labels = file.Labels,
            Data = file is Config config && VariableValues.HidesData(caller, config) ? null : (file as Config)?.Data,
            Driver = file.Driver is { } driver ? TaskTemplateMapper.Driver(driver) : null,
            Templating = file.IsTemplate ? new() { Name = GoTemplating } : null,
        },
    };

    /// <summary>Builds the next version. Omitted fields keep their value, except for the data.</summary>
    public static SecretOrConfig ToNextVersion(FileKind kind, SecretOrConfig current, TaskFileSpecDto dto)
    {
        if (dto.Name is { Length: > 0 } name && name != current.Name)
            throw ApiException.Bad($"Name: a new version cannot rename {kind.Name} {current.Name} to '{name}'");
        var sent = FromDto(kind, current.Id, dto);
        var next = current with
        {
            Data = sent.Data,
            Driver = sent.Driver ?? (dto.Data is null ? current.Driver : null),
            Labels = dto.Labels is null ? current.Labels : sent.Labels,
            IsTemplate = dto.Templating is null ? current.IsTemplate : sent.IsTemplate,
        };
        // Omitted data must not empty a file by accident. The validator covers the files that may not be empty.
        if (dto.Data is null && next.Driver is null && FileLabels.AllowsEmpty(next.Labels))
            throw ApiException.Bad("Data: a new version needs data: send an empty string for an empty version");
        return next;
    }

    /// <summary>All versions of a file, newest first, with the services that use each.</summary>
    public static IReadOnlyList<FileVersionDto> ToVersionDtos(StateSnapshot state, SecretOrConfig file)
    {
        var revisions = state.Revisions.Values.SelectMany(
            revision => SpecReferences.FilesOf(revision.Spec).Select(used => used.Id).Distinct(),
            (revision, id) => (id, revision)).ToLookup(pair => pair.id, pair => pair.revision);
        return
        [
            .. FileVersions.Of(state, file).Select(version => new FileVersionDto
            {
                Id = version.Id.Value,
                Number = version.Number,
                CreatedAt = version.Meta.CreatedAt,
                Current = !version.IsReplaced,
                Stack = version.Labels.GetValueOrDefault(StackLabels.Namespace),
                Running = revisions[version.Id].Sum(revision => RunningOf(state, revision)),
                Services =
                [
                    .. state.Services.Values.Where(service => SpecReferences.Include(service.Spec, version))
                        .Select(service => ToUserDto(state, service, version))
                        .OrderBy(user => user.Name, StringComparer.Ordinal),
                ],
                OutdatedServices = Wire.OrNull([.. OutdatedServicesOf(state, version, revisions[version.Id])]),
            }),
        ];
    }

    private static IEnumerable<string> OutdatedServicesOf(
        StateSnapshot state, SecretOrConfig version, IEnumerable<ServiceRevision> revisions) => revisions
        .Where(revision => RunningOf(state, revision) > 0
            && !(state.Service(revision.ServiceId) is { } service && SpecReferences.Include(service.Spec, version)))
        .Select(revision => revision.Spec.Name).Distinct().Order(StringComparer.Ordinal);

    /// <summary>A starting task uses the file too: its program may run before its health check passes.</summary>
    private static int RunningOf(StateSnapshot state, ServiceRevision revision) => state.TasksOf(revision.ServiceId)
        .Values.Count(
            task => task.Revision == revision.Number && task.Status.State is TaskState.Starting or TaskState.Running);

    /// <summary>A service that references the file by name always follows its newest version.</summary>
    private static FileUserDto ToUserDto(StateSnapshot state, Service service, SecretOrConfig version)
    {
        var references = SpecReferences.FilesOf(service.Spec).Where(used => used.Id == version.Id).ToList();
        var isPinned = references.Count > 0 && references.TrueForAll(used => used.IsPinned);
        return new()
        {
            Name = service.Spec.Name, Follow = isPinned ? false : null,
            OneShot = OneShotMapper.ToDto(state, service)?.State,
        };
    }

    public static FileReference FromDto(INamedFile dto) => new()
    {
        Id = FileId.From(dto.Id ?? ""),
        Name = dto.Name ?? "",
        Target = dto.File?.Name ?? "",
        User = dto.File?.Uid ?? "",
        Group = dto.File?.Gid ?? "",
        Mode = dto.File?.Mode ?? 0,
        IsPinned = dto.Follow == false,
    };

    public static T ToDto<T>(FileReference reference) where T : INamedFile, new() => new()
    {
        Id = reference.Id.Value,
        Name = reference.Name,
        File = new() { Name = reference.Target, Uid = reference.User, Gid = reference.Group, Mode = reference.Mode },
        Follow = reference.IsPinned ? false : null,
    };
}
