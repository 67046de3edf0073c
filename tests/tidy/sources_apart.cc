// A plugin for clang-tidy: a source means in its group what it would mean alone (cmake/CairnUnity.cmake).
//
// In a group it sees what the sources before it keep to themselves, and a call may find a better overload
// there without a word from the compiler. So nothing may be used that only another source declares.
#include <clang/AST/ASTConsumer.h>
#include <clang/AST/ASTContext.h>
#include <clang/AST/RecursiveASTVisitor.h>
#include <clang/Basic/DiagnosticSema.h>
#include <clang/Basic/SourceManager.h>
#include <clang/Frontend/FrontendPluginRegistry.h>

#include <memory>
#include <string>
#include <vector>

namespace {

class Uses : public clang::RecursiveASTVisitor<Uses> {
 public:
  explicit Uses(clang::ASTContext& context)
      : sources_(context.getSourceManager()), diagnostics_(context.getDiagnostics()) {}

  bool shouldVisitTemplateInstantiations() const { return true; }  // Their overloads are chosen last of all.

  bool VisitDeclRefExpr(clang::DeclRefExpr* use) { return Check(use->getLocation(), *use->getDecl()); }
  bool VisitTagTypeLoc(clang::TagTypeLoc use) { return Check(use.getNameLoc(), *use.getDecl()); }
  bool VisitTypedefTypeLoc(clang::TypedefTypeLoc use) { return Check(use.getNameLoc(), *use.getDecl()); }
  // -Wunused-const-variable, which clang has for the main file only.
  bool VisitVarDecl(clang::VarDecl* variable) {
    if (variable->isConstexpr() && !variable->isTemplated() && variable->getDeclContext()->isFileContext() &&
        !variable->isExternallyVisible() && !variable->isReferenced() &&
        IsInSource(variable->getLocation())) {
      Report(variable->getLocation(), variable->getNameAsString() + " is not used");
    }
    return true;
  }

 private:
  bool Check(clang::SourceLocation use, const clang::NamedDecl& used) {
    if (!IsInSource(use)) return true;
    // Clang declares a builtin at its first use.
    if (used.getIdentifier() != nullptr && used.getName().starts_with("__builtin_")) return true;
    for (const clang::Decl* declaration : used.redecls()) {
      const clang::SourceLocation at = declaration->getLocation();
      if (!IsInSource(at) || FileOf(at) == FileOf(use)) return true;
    }
    const llvm::StringRef owner = sources_.getFilename(sources_.getExpansionLoc(used.getLocation()));
    Report(use, used.getNameAsString() + " belongs to " + owner.str() +
                    ": rename one of the two, or share it by a header");
    return true;
  }

  [[nodiscard]] clang::FileID FileOf(clang::SourceLocation at) const {
    return sources_.getFileID(sources_.getExpansionLoc(at));
  }
  [[nodiscard]] bool IsInSource(clang::SourceLocation at) const {
    return at.isValid() && sources_.getFilename(sources_.getExpansionLoc(at)).ends_with(".cc");
  }
  // Not a diagnostic of our own: clang-tidy would take its number for that of one of its checks.
  void Report(clang::SourceLocation at, const std::string& text) {
    diagnostics_.Report(at, clang::diag::err_diagnose_if_succeeded) << text;
  }

  const clang::SourceManager& sources_;
  clang::DiagnosticsEngine& diagnostics_;
};

class Apart : public clang::ASTConsumer {
 public:
  void HandleTranslationUnit(clang::ASTContext& context) override {
    Uses uses(context);
    const clang::SourceManager& sources = context.getSourceManager();
    for (clang::Decl* declaration : context.getTranslationUnitDecl()->noload_decls()) {
      if (!sources.isInSystemHeader(sources.getExpansionLoc(declaration->getLocation())))
        uses.TraverseDecl(declaration);
    }
  }
};

class ApartFirst : public clang::PluginASTAction {
 protected:
  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(clang::CompilerInstance&, llvm::StringRef) override {
    return std::make_unique<Apart>();
  }
  bool ParseArgs(const clang::CompilerInstance&, const std::vector<std::string>&) override { return true; }
  ActionType getActionType() override { return AddBeforeMainAction; }
};

const clang::FrontendPluginRegistry::Add<ApartFirst> added("sources-apart",
                                                           "no source uses what only another declares");

}  // namespace
