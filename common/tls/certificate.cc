#include "common/tls/certificate.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <utility>

#include <openssl/pkcs12.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <strings.h>

#include "common/tls/openssl.h"

namespace starling::tls {
namespace {

constexpr std::string_view begin_of_certificate = "-----BEGIN CERTIFICATE-----";

std::string text_in(const BioOwner& bio) {
  char* bytes = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &bytes);
  return size <= 0 ? std::string() : std::string(bytes, static_cast<std::size_t>(size));
}

BioOwner new_text() { return BioOwner(BIO_new(BIO_s_mem())); }

// The common name, or everything if there is none.
std::string text_of(const X509_NAME* name) {
  const BioOwner bio = new_text();
  const int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
  if (at >= 0) {
    ASN1_STRING_print_ex(bio.get(), X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)),
                         ASN1_STRFLGS_RFC2253);
  } else {
    X509_NAME_print_ex(bio.get(), name, 0, XN_FLAG_ONELINE);
  }
  return text_in(bio);
}

std::string text_of_address(const ASN1_OCTET_STRING* address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  const int size = ASN1_STRING_length(address);
  const int family = size == 4 ? AF_INET : AF_INET6;
  if (size != 4 && size != 16) {
    return "?";
  }
  const char* printed = inet_ntop(family, ASN1_STRING_get0_data(address), text.data(), text.size());
  return printed == nullptr ? "?" : printed;
}

std::vector<std::string> names_of(const X509* certificate) {
  std::vector<std::string> names;
  const std::unique_ptr<GENERAL_NAMES, Freer<&GENERAL_NAMES_free>> found(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; found && i < sk_GENERAL_NAME_num(found.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(found.get(), i);
    if (name->type == GEN_DNS) {
      names.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName)),
                         static_cast<std::size_t>(ASN1_STRING_length(name->d.dNSName)));
    } else if (name->type == GEN_IPADD) {
      names.push_back(text_of_address(name->d.iPAddress));
    }
  }
  return names;
}

bool add_extension(X509* certificate, const X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, const_cast<X509*>(issuer), certificate, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, Freer<&X509_EXTENSION_free>> extension(
      X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str()));
  return extension && X509_add_ext(certificate, extension.get(), -1) == 1;
}

bool is_address(const std::string& name) {
  std::array<unsigned char, 16> ignored{};
  return inet_pton(AF_INET, name.c_str(), ignored.data()) == 1 ||
         inet_pton(AF_INET6, name.c_str(), ignored.data()) == 1;
}

// Keeps out what would have a meaning in the configuration text of OpenSSL.
bool is_plain_name(const std::string& name) {
  return !name.empty() && name.size() <= 253 && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '-' || c == '_' || c == '*';
  });
}

std::string pem_of(X509* certificate) {
  const BioOwner bio = new_text();
  PEM_write_bio_X509(bio.get(), certificate);
  return text_in(bio);
}

std::string pem_of(EVP_PKEY* key) {
  const BioOwner bio = new_text();
  PEM_write_bio_PrivateKey(bio.get(), key, nullptr, nullptr, 0, nullptr, nullptr);
  return text_in(bio);
}

// A certificate without extensions and signature.
X509Owner draft(const std::string& name, std::chrono::days life, EVP_PKEY* key) {
  X509Owner certificate(X509_new());
  std::array<unsigned char, 16> serial{};
  if (!certificate || RAND_bytes(serial.data(), serial.size()) != 1) {
    return nullptr;
  }
  serial[0] &= 0x7F;  // positive
  const std::unique_ptr<BIGNUM, Freer<&BN_free>> number(
      BN_bin2bn(serial.data(), serial.size(), nullptr));
  constexpr long a_day = 86'400;  // for clocks that are behind
  X509_NAME* subject = X509_get_subject_name(certificate.get());
  const bool drafted =
      number && BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(certificate.get())) &&
      X509_set_version(certificate.get(), X509_VERSION_3) == 1 &&
      X509_gmtime_adj(X509_getm_notBefore(certificate.get()), -a_day) != nullptr &&
      X509_time_adj_ex(X509_getm_notAfter(certificate.get()), static_cast<int>(life.count()), 0,
                       nullptr) != nullptr &&
      X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
                                 reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1,
                                 0) == 1 &&
      X509_set_pubkey(certificate.get(), key) == 1;
  return drafted ? std::move(certificate) : nullptr;
}

errors::Unexpected failed() {
  return errors::system("OpenSSL cannot make the certificate: " + take_error());
}

}  // namespace

Expected<std::vector<Certificate>> read_certificates(std::string_view pem) {
  std::vector<Certificate> found;
  for (const X509Owner& one : read_x509s(pem)) {
    found.push_back({.subject = text_of(X509_get_subject_name(one.get())),
                     .issuer = text_of(X509_get_issuer_name(one.get())),
                     .names = names_of(one.get()),
                     .begins = time_of(X509_get0_notBefore(one.get())),
                     .ends = time_of(X509_get0_notAfter(one.get())),
                     .is_authority = X509_check_ca(one.get()) == 1});
  }
  if (found.empty()) {
    return errors::invalid("there is no certificate in PEM form: " + take_error());
  }
  std::size_t blocks = 0;
  for (auto at = pem.find(begin_of_certificate); at != pem.npos;
       at = pem.find(begin_of_certificate, at + 1)) {
    blocks += at == 0 || pem[at - 1] == '\n' || pem[at - 1] == '-' ? 1 : 0;  // not in a comment
  }
  if (found.size() < blocks) {
    return errors::invalid("certificate number " + std::to_string(found.size() + 1) +
                           " is truncated or corrupt");
  }
  return found;
}

std::string complete_chain(std::string chain, std::string_view authorities) {
  std::vector<X509Owner> links = read_x509s(chain);
  std::vector<X509Owner> unused = read_x509s(authorities);
  while (!links.empty()) {
    const auto issuer = std::ranges::find_if(unused, [&](const X509Owner& one) {
      return X509_check_issued(one.get(), links.back().get()) == X509_V_OK &&
             X509_cmp_current_time(X509_get0_notAfter(one.get())) > 0;
    });
    if (issuer == unused.end() || X509_self_signed(issuer->get(), 0) == 1) {
      break;
    }
    chain += "\n" + pem_of(issuer->get());
    links.push_back(std::move(*issuer));
    unused.erase(issuer);
  }
  ERR_clear_error();
  return chain;
}

bool names_cluster(const std::vector<std::string>& names, std::string_view cluster) {
  const std::string domain = "." + std::string(cluster);
  return std::ranges::any_of(names, [&](const std::string& name) {
    const std::string dotted = "." + name;
    return dotted.size() >= domain.size() &&
           ::strcasecmp(dotted.c_str() + dotted.size() - domain.size(), domain.c_str()) == 0;
  });
}

Expected<Issued> make_authority(const std::string& name, std::chrono::days life) {
  const KeyOwner key(EVP_EC_gen("P-256"));
  const X509Owner certificate = key ? draft(name, life, key.get()) : nullptr;
  if (!certificate ||
      X509_set_issuer_name(certificate.get(), X509_get_subject_name(certificate.get())) != 1 ||
      !add_extension(certificate.get(), certificate.get(), NID_basic_constraints,
                     "critical,CA:TRUE,pathlen:0") ||
      !add_extension(certificate.get(), certificate.get(), NID_key_usage,
                     "critical,keyCertSign,cRLSign") ||
      !add_extension(certificate.get(), certificate.get(), NID_subject_key_identifier, "hash") ||
      X509_sign(certificate.get(), key.get(), EVP_sha256()) == 0) {
    return failed();
  }
  return Issued{pem_of(certificate.get()), pem_of(key.get())};
}

Expected<Issued> issue(const Issued& authority, const Request& request) {
  const std::vector<X509Owner> issuers = read_x509s(authority.certificate);
  const BioOwner key_text = read_from(authority.key);
  const KeyOwner issuer_key(PEM_read_bio_PrivateKey(key_text.get(), nullptr, nullptr, nullptr));
  if (issuers.empty() || !issuer_key ||
      X509_check_private_key(issuers.front().get(), issuer_key.get()) != 1) {
    (void)take_error();
    return errors::invalid("the certificate and the key of the CA do not match");
  }
  std::string names;
  for (const std::string& name : request.names) {
    const bool address = is_address(name);
    if (!address && !is_plain_name(name)) {
      return errors::invalid("\"" + name + "\" is neither a DNS name nor an IP address");
    }
    names += (names.empty() ? "" : ",") + std::string(address ? "IP:" : "DNS:") + name;
  }
  const X509* issuer = issuers.front().get();
  const KeyOwner key(EVP_EC_gen("P-256"));
  const X509Owner certificate = key ? draft(request.name, request.life, key.get()) : nullptr;
  if (!certificate || X509_set_issuer_name(certificate.get(), X509_get_subject_name(issuer)) != 1 ||
      !add_extension(certificate.get(), issuer, NID_basic_constraints, "critical,CA:FALSE") ||
      !add_extension(certificate.get(), issuer, NID_key_usage, "critical,digitalSignature") ||
      !add_extension(certificate.get(), issuer, NID_ext_key_usage, "serverAuth,clientAuth") ||
      !add_extension(certificate.get(), issuer, NID_subject_key_identifier, "hash") ||
      !add_extension(certificate.get(), issuer, NID_authority_key_identifier, "keyid") ||
      (!names.empty() && !add_extension(certificate.get(), issuer, NID_subject_alt_name, names)) ||
      X509_sign(certificate.get(), issuer_key.get(), EVP_sha256()) == 0) {
    return failed();
  }
  return Issued{pem_of(certificate.get()), pem_of(key.get())};
}

Expected<std::string> to_pkcs12(const Issued& issued, const std::string& name,
                                const std::string& password) {
  const std::vector<X509Owner> certificates = read_x509s(issued.certificate);
  const KeyOwner key(
      PEM_read_bio_PrivateKey(read_from(issued.key).get(), nullptr, nullptr, nullptr));
  if (certificates.empty() || !key) {
    return failed();
  }
  const std::unique_ptr<PKCS12, Freer<&PKCS12_free>> bundle(
      PKCS12_create(password.c_str(), name.c_str(), key.get(), certificates.front().get(), nullptr,
                    0, 0, 0, 0, 0));
  const BioOwner bytes = new_text();
  if (!bundle || i2d_PKCS12_bio(bytes.get(), bundle.get()) != 1) {
    return failed();
  }
  return text_in(bytes);
}

}  // namespace starling::tls
